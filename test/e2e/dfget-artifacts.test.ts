// `dfget oci://…` without an agent, against a registry that serves any manifest.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { computeDigest, errorBody, mediaTypes } from "@sampan/oci/model";
import {
  buildModel,
  sampleCard,
  sampleLicense,
  type TarEntry,
  tarArchive,
} from "@sampan/oci/testing";
import { sampanProgram } from "../clients/registry/registry-under-test.ts";
import { tryRun } from "../harness/command.ts";

const title = "org.opencontainers.image.title";
const plainType = "application/vnd.oci.image.layer.v1.tar";

async function setUp(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-artifacts-"));
  const contents = new Map<string, { readonly mediaType: string; readonly bytes: Uint8Array }>();
  const registry = { login: "", status: 200, blobReads: 0 };
  const server = createServer(({ headers, method, url = "" }, response) => {
    const found = contents.get(url.slice(url.lastIndexOf("/") + 1));
    if ((headers.authorization ?? "") !== registry.login) {
      response
        .writeHead(401, { "www-authenticate": 'Basic realm="r"' })
        .end(errorBody("unauthorized"));
    } else if (found === undefined || registry.status !== 200) {
      response.writeHead(found ? registry.status : 404).end(errorBody("denied"));
    } else {
      if (method === "GET" && url.includes("/blobs/")) registry.blobReads++;
      const { bytes, mediaType } = found;
      response
        .writeHead(200, { "content-type": mediaType, "content-length": bytes.length })
        .end(bytes);
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  t.after(() => rm(directory, { recursive: true }));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;

  const put = (mediaType: string, bytes: Uint8Array, tag?: string) => {
    const digest = computeDigest(bytes);
    for (const name of [digest, tag ?? digest]) contents.set(name, { mediaType, bytes });
    return { mediaType, digest, size: bytes.length };
  };
  const putJson = (tag: string, mediaType: string, fields: object) =>
    put(mediaType, Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...fields })), tag);
  const push = (tag: string, ...layers: object[]) =>
    putJson(tag, mediaTypes.ociManifest, {
      config: put("application/vnd.oci.empty.v1+json", Buffer.from("{}")),
      layers,
    });
  const file = (name: string, text = name) => ({
    ...put(plainType, Buffer.from(text)),
    annotations: { [title]: name },
  });
  const folder = (...entries: TarEntry[]) => ({
    ...put(`${plainType}+gzip`, gzipSync(tarArchive(entries))),
    annotations: { [title]: "d", "io.deis.oras.content.unpack": "true" },
  });
  const environment = {
    DFGET_AGENT: "off",
    REGISTRY_AUTH_FILE: join(directory, "auth.json"),
  };
  await writeFile(environment.REGISTRY_AUTH_FILE, "{}");
  const dfget = async (reference: string, ...args: string[]): Promise<string> => {
    const command = [sampanProgram(), "get", `oci://${host}/team/data${reference}`, ...args];
    const { code, stdout, stderr } = await tryRun(process.execPath, command, {
      directory,
      environment,
    });
    return `${code} ${stdout}${stderr}`;
  };
  /** Returns the text of everything below the folder that is not a directory. */
  const tree = async (name: string): Promise<Record<string, string>> => {
    const root = join(directory, name);
    const found: Record<string, string> = {};
    for (const entry of await readdir(root, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
      if (!entry.isDirectory()) found[relative(root, path)] = await readFile(path, "utf8");
    }
    return found;
  };
  return { contents, dfget, directory, file, folder, host, push, put, putJson, registry, tree };
}

const entry = (path: string, mode = 0o644): TarEntry => ({
  type: "file",
  path,
  mode,
  bytes: Buffer.from(path),
});

test("the files and directories of ORAS are saved once, and other content is not replaced", async (t) => {
  const { dfget, directory, file, folder, push, put, registry, tree } = await setUp(t);
  const packed = folder({ type: "folder", path: "d" }, entry("d/模型"), entry("./d/run", 0o755));
  push("latest", file("./a.txt"), file("sub/empty", ""), packed, put(plainType, Buffer.from("x")));
  match(await dfget(""), /^0 .*skipping 1 of 4 layers/s);
  const files = { "a.txt": "./a.txt", "sub/empty": "", "d/模型": "d/模型", "d/run": "./d/run" };
  deepEqual(await tree("data"), files);
  deepEqual((await readdir(join(directory, "data"))).sort(), ["a.txt", "d", "sub"]);
  equal((await stat(join(directory, "data/d/run"))).mode & 0o100, 0o100);
  await mkdir(join(directory, "plain"));
  const modeOf = async (name: string) => (await stat(join(directory, name))).mode;
  for (const name of ["data", "data/sub", "data/d"])
    equal(await modeOf(name), await modeOf("plain"));

  registry.blobReads = 0;
  doesNotMatch(await dfget(":latest"), /^[^0]|saved/);
  equal(registry.blobReads, 1);
  for (const name of ["a.txt", "d/run"]) await writeFile(join(directory, "data", name), "mine");
  match(await dfget(""), /^1 .*other content.*2 of 4 files failed/s);
  match(await dfget("", "--overwrite"), /^0 /);
  deepEqual(await tree("data"), files);
  match(await dfget("", "-O", "part", "-I", "d/r*"), /^0 /);
  deepEqual(await tree("part"), { "d/run": "./d/run" });
  match(await dfget("", "-O", "few", "--max-files", "3"), /^1 .*more than 3 files/s);
});

test("each format of models is saved under the names that the registry shows", async (t) => {
  const { dfget, put, tree } = await setUp(t);
  const card = { "README.md": sampleCard };
  const expected = {
    modelpack: { "weights/model.safetensors": "w", ...card },
    docker: { "model.gguf": "w", ...card },
    ollama: {
      "model.gguf": "w",
      template: "{{ .Prompt }}",
      params: '{"stop":["<|end|>"],"temperature":0.6}',
    },
  };
  for (const format of ["modelpack", "docker", "ollama"] as const) {
    const { layers, manifest } = buildModel(format, {
      weights: Buffer.from("w"),
      packing: "tar+gzip",
    });
    for (const { bytes, mediaType } of [manifest, ...layers]) put(mediaType, bytes);
    match(await dfget(`@${manifest.digest}`, "-O", format), /^0 /);
    deepEqual(await tree(format), { ...expected[format], LICENSE: sampleLicense });
  }
});

test("no name or link leads out of the output", async (t) => {
  const { dfget, directory, file, folder, push, tree } = await setUp(t);
  const outside = join(directory, "outside");
  const cases: readonly (readonly [RegExp, ...object[]])[] = [
    [/not a safe file name/, file("ok"), file("../outside")],
    [/not a safe file name/, file(outside)],
    [/not a safe file name/, file(".dfget-files/lock")],
    [/two files named "a"/, file("a", "1"), file("./a", "2")],
    [/not a safe file name/, folder(entry("d/../../outside"))],
    [/unpacks no links/, folder({ type: "hardlink", path: "h", target: "../outside" })],
  ];
  for (const [message, ...layers] of cases) {
    push("latest", ...layers);
    match(await dfget(""), new RegExp(`^1 .*${message.source}`, "s"));
    deepEqual(await tree(""), { "auth.json": "{}" });
  }
  push("latest", folder({ type: "link", path: "up", target: ".." }, entry("up/outside")));
  match(await dfget(""), /^1 .*unpacks no links/s);
  deepEqual(await tree(""), { "auth.json": "{}", "data/up/outside": "up/outside" });
});

test("a link that is already in the output is not followed", async (t) => {
  const { dfget, directory, file, folder, push } = await setUp(t);
  const [output, outside] = [join(directory, "data"), join(directory, "outside")];
  for (const path of [output, outside]) await mkdir(path);
  await symlink(outside, join(output, "link"));
  const layers = [
    file("link/sub/a"),
    folder(entry("link/sub/a")),
    folder({ type: "folder", path: "link/sub" }),
  ];
  for (const layer of layers) {
    push("latest", layer);
    match(await dfget("", "--overwrite"), /^1 .*link is a symbolic link/s);
    deepEqual(await readdir(outside), []);
  }
  await symlink(outside, join(output, ".dfget-archives"));
  push("latest", folder(entry("a")));
  match(await dfget(""), /^1 .*\.dfget-archives is not your directory/s);
  // The user chose the output itself.
  match(await dfget("", "-O", "data/link"), /^0 /);
  deepEqual(await readdir(outside), ["a"]);
});

test("layers may share a path only if they give it the same content", async (t) => {
  const { dfget, file, folder, push, tree } = await setUp(t);
  const other: TarEntry = { type: "file", path: "a", mode: 0o644, bytes: Buffer.from("other") };
  const clash = /^1 .*two different files with this name/s;
  push("latest", folder(other), file("a"));
  match(await dfget("", "--overwrite"), clash);
  deepEqual(await tree("data"), { a: "a" });
  push("latest", folder(other), folder(entry("a")));
  match(await dfget("", "--overwrite"), clash);

  const shared = [entry("a"), entry("b")];
  push("latest", folder(...shared, entry("c")), folder(...shared, entry("d")), file("a"));
  match(await dfget("", "-O", "same"), /^0 /);
  deepEqual(await tree("same"), { a: "a", b: "b", c: "c", d: "d" });
});

test("a saved login is used, and a refused or wrong artifact leaves nothing", async (t) => {
  const { contents, dfget, directory, file, host, push, put, putJson, registry, tree } =
    await setUp(t);
  const layer = file("a");
  putJson("latest", mediaTypes.ociIndex, { manifests: [push("child", layer)] });
  const auth = btoa("me:secret");
  registry.login = `Basic ${auth}`;
  match(await dfget(""), /^1 .*401.* login 127/s);
  await writeFile(join(directory, "auth.json"), JSON.stringify({ auths: { [host]: { auth } } }));
  match(await dfget(""), /^0 /);
  deepEqual(await tree("data"), { a: "a" });
  await rm(join(directory, "data"), { recursive: true });

  push("image", put(plainType, Buffer.from("layer")));
  match(await dfget(":image"), /^1 .*no layer has a file name/s);
  contents.set(layer.digest, { mediaType: plainType, bytes: Buffer.from("b") });
  match(await dfget(""), /^1 .*digest mismatch/s);
  registry.status = 451;
  match(await dfget(""), /^1 .*451/s);
  deepEqual(Object.keys(await tree("")), ["auth.json"]);
});
