import { deepEqual, equal, notEqual, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs/promises";
import { createServer } from "node:http";
import { syncBuiltinESMExports } from "node:module";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { blockListId, computeDigest } from "@sampan/oci/model";
import { type Download, downloadFile } from "../../dfget/index.ts";
import { noOrigins } from "../../dfget/origins.ts";
import { createKeys } from "../../exchange/testing/keys.ts";
import { type CachedFile, inodeOf, readEvents } from "../../files/agent-events.ts";
import { handOverPath, inboxName, readPath } from "../../files/agent-protocol.ts";
import { fileAt } from "../../files/conformance.ts";
import { createAgentFileSource, createMemoryFileSource, servesFiles } from "../../files/index.ts";
import { openFilePieces } from "../../pieces/index.ts";
import { createMemorySource } from "../../source/index.ts";
import { createMemoryNetwork } from "../../wire/index.ts";
import { MiB, runAgent, runSupernode } from "../testing/parts.ts";
import { linkInto } from "./hand-over.ts";

const stream = { write: () => undefined };
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const { signal } = new AbortController();
const file = fileAt("http://files.example/a");
const bytes = MiB + 17;
const content = randomBytes(bytes);

async function setUp(t: TestContext) {
  const folder = await fs.mkdtemp(join(tmpdir(), "sampan-hand-over-"));
  const files = createMemoryFileSource();
  files.put(file.url, content);
  const source = createMemorySource();
  const cluster = { network: createMemoryNetwork(env), keys: createKeys(), files, source };
  const supernode = runSupernode(env, cluster, { name: "supernode", others: [] });
  const store = await openFilePieces(env, { directory: join(folder, "cache"), bytesMax: 64 * MiB });
  const node = runAgent(env, cluster, { name: "agent", supernodes: [supernode.address], store });
  const paths: unknown[] = [];
  const server = createServer(node.agent.handle).on("request", ({ url }) => paths.push(url));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = createAgentFileSource(env, { address, disableBackToSource: true });
  t.after(async () => {
    client.close();
    server.close().closeAllConnections();
    await Promise.all([node.stop(), supernode.stop()]);
    await store.close();
    await fs.rm(folder, { recursive: true });
  });
  const hooks = { cached: async (cached: CachedFile) => cached };
  const handOver: typeof client.handOver = async (...args) => {
    const events = await client.handOver(...args);
    ok(events.ok);
    const value = (async function* () {
      for await (const event of events.value) {
        yield event.cached ? { ...event, cached: await hooks.cached(event.cached) } : event;
      }
    })();
    return { ok: true, value };
  };
  const deps = {
    route: { source: client, agent: { ...client, handOver }, connections: 1 },
    fallback: null,
    acquireLock: async () => ({ ok: true, value: { release: async () => {} } }) as const,
    throttle: async () => {},
  };
  const get = async (name: string, options: Partial<Download> = {}) => {
    const output = join(folder, name);
    const observer = { started() {}, received() {}, notice() {} };
    const download = { file, output, overwrite: true, digest: null, timeoutMs: null, observer };
    const { origins } = await downloadFile(env, deps, { ...download, ...options }, signal);
    ok(content.equals(await fs.readFile(output)), `${name} has the wrong content`);
    return { output, origins, found: await fs.stat(output) };
  };
  return { address, client, folder, get, hooks, paths, server, source, supernode };
}

test("an output is a file of its own, whose bytes do not pass through the agent", async (t) => {
  const { folder, get, paths } = await setUp(t);
  const [cold, cached] = [await get("cold"), await get("cached")];
  deepEqual(cold.origins, { ...noOrigins(), supernode: bytes });
  deepEqual(cached.origins, { ...noOrigins(), cache: bytes });
  ok(!paths.includes(readPath));
  await fs.writeFile(join(folder, "plain"), "");
  const { mode } = await fs.stat(join(folder, "plain"));
  deepEqual([cached.found.nlink, cached.found.mode], [1, mode]);
  deepEqual((await fs.readdir(folder)).sort(), ["cache", "cached", "cold", "plain"]);
});

for (const delivery of ["copy", "link", "stream"] as const) {
  test(`an edit of a hard link is kept, and does not reach a later ${delivery}`, async (t) => {
    const { get } = await setUp(t);
    for (const flag of ["r+", "a", "w"]) {
      const { output, found } = await get(`link-${flag}`, { delivery: "link" });
      ok(found.nlink > 1 && (found.mode & 0o777) === 0o444);
      await fs.chmod(output, 0o644);
      await fs.writeFile(output, "my edit", { flag });
      notEqual((await get("later", { delivery })).found.ino, found.ino);
      ok((await fs.readFile(output)).includes("my edit"));
    }
  });

  test(`a ${delivery} with the wrong digest leaves nothing`, async (t) => {
    const { folder, get } = await setUp(t);
    const digest = { algorithm: "md5", value: "0".repeat(32) };
    await rejects(get("out", { delivery, digest }), { code: "digest" });
    deepEqual(await fs.readdir(folder), ["cache"]);
  });
}

test("a copy starts again if a hard link is edited after the agent's check", async (t) => {
  const { get, hooks } = await setUp(t);
  const { output } = await get("link", { delivery: "link" });
  hooks.cached = async (cached) => {
    await fs.chmod(output, 0o644);
    await fs.writeFile(output, "my edit", { flag: "r+" });
    return cached;
  };
  await get("copy");
});

for (const isEdited of [false, true]) {
  test(`a copy asks for another check if only the status time changes (edited: ${isEdited})`, async (t) => {
    const { get, hooks, paths } = await setUp(t);
    const { output, found } = await get("link", { delivery: "link" });
    hooks.cached = async (cached) => {
      hooks.cached = async (later) => later;
      await fs.chmod(output, 0o644);
      if (isEdited) await fs.writeFile(output, "my edit", { flag: "r+" });
      // The kernel's file times advance in ticks.
      do await fs.utimes(output, found.atime, found.mtime);
      while (String((await fs.stat(output, { bigint: true })).ctimeNs) === cached.changed);
      return cached;
    };
    paths.length = 0;
    await get("copy");
    equal(paths.filter((path) => path === handOverPath).length, isEdited ? 3 : 2);
  });
}

test("dfget streams if the agent names a file that is not from a cache", async (t) => {
  const { folder, get, hooks } = await setUp(t);
  const path = join(folder, "private");
  await fs.writeFile(path, Buffer.alloc(bytes));
  const inode = inodeOf(await fs.stat(path, { bigint: true }));
  hooks.cached = async ({ end }) => ({ path, inode, end, modified: null });
  deepEqual((await get("out")).origins, { ...noOrigins(), supernode: bytes });
  await rejects(get("link", { delivery: "link" }), /cannot open the agent's cache/);
});

test("an agent that drops a connection is still found", async (t) => {
  const { address, server } = await setUp(t);
  server.once("connection", (socket) => socket.resetAndDestroy());
  ok(await servesFiles(env, address, signal));
});

test("events and data may be split anywhere", async () => {
  async function* singleBytes() {
    for (const byte of Buffer.from('{}\n{"data":2}\n\n{{}\nno\n')) yield Uint8Array.of(byte);
  }
  const items: unknown[] = [];
  await rejects(async () => {
    for await (const item of readEvents(singleBytes())) items.push(item);
  }, /invalid response/);
  deepEqual(items, [{}, Uint8Array.of(0x0a), Uint8Array.of(0x7b), {}]);
});

test("dfget makes no link that its user could not delete from a sticky directory", async (t) => {
  const { folder, get, hooks } = await setUp(t);
  const { uid } = await fs.stat(folder);
  const linkAs = (user: number, name: string) => {
    // The user changes only after dfget has checked that it owns the staging directory.
    const { mock } = t.mock.method(process as { geteuid(): number }, "geteuid");
    hooks.cached = async (cached) => {
      mock.mockImplementation(() => user);
      return cached;
    };
    return get(name, { delivery: "link" }).finally(() => t.mock.reset());
  };
  await linkAs(uid + 1, "plain");
  await fs.chmod(folder, 0o1777);
  await rejects(linkAs(uid + 1, "refused"), /sticky directory/);
  await linkAs(uid, "own");
  deepEqual((await fs.readdir(folder)).sort(), ["cache", "own", "plain"]);
});

const skip = process.geteuid?.() !== 0 && "needs root";
test("root links only into a directory that the caller has created", { skip }, async (t) => {
  const { folder } = await setUp(t);
  const handle = await fs.open(join(folder, "data"), "w", 0o600);
  t.after(() => handle.close());
  const data = { fd: handle.fd, path: join(folder, "data") };
  const make = async (name: string, uid: number, mode: number) => {
    await fs.mkdir(join(folder, name));
    await fs.chmod(join(folder, name), mode);
    await fs.chown(join(folder, name), uid, uid);
  };
  const offer = (secret: string, name = inboxName(secret)) =>
    linkInto({ path: `${folder}/${name}`, secret }, data).catch(() => null);
  await make("other", 1000, 0o700);
  await make(inboxName("root"), 0, 0o700);
  await make(inboxName("open"), 1000, 0o755);
  await make(inboxName("own"), 1000, 0o700);
  await fs.symlink("other", join(folder, inboxName("symlink")));
  for (const secret of ["root", "open", "symlink", "missing"]) equal(await offer(secret), null);
  equal(await offer("symlink", `${inboxName("symlink")}/`), null);
  equal(await offer("wrong", inboxName("own")), null);
  equal((await handle.stat()).nlink, 1);
  equal(await offer("own"), join(folder, inboxName("own"), "data"));
});

test("a clone takes neither the owner nor the times of the cached file", { skip }, async (t) => {
  const { get } = await setUp(t);
  const cold = await get("cold");
  const { copyFile } = fs;
  // Only newer versions of libuv copy the owner and the times.
  const copy = t.mock.method(fs, "copyFile", async (from: string, to: string, how: number) => {
    await copyFile(from, to, how);
    await fs.chown(to, 1000, 1000);
    await fs.utimes(to, 1, 1);
  });
  syncBuiltinESMExports();
  t.after(() => {
    copy.mock.restore();
    syncBuiltinESMExports();
  });
  const { found } = await get("clone");
  equal(copy.mock.callCount(), 1);
  deepEqual([found.uid, found.gid], [cold.found.uid, cold.found.gid]);
  notEqual(found.mtimeMs, 1000);
});

const digest = computeDigest(content);
const blobAt = (name: string, login?: string) => ({
  ...fileAt(`oci://${name}/blobs/${digest}`),
  headers: login === undefined ? [] : [["authorization", login] as const],
});

for (const delivery of ["copy", "link", "stream"] as const) {
  test(`a ${delivery} of a blob is fetched once, and only for authorized callers`, async (t) => {
    const { get, paths, source } = await setUp(t);
    for (const repository of ["first", "second"]) source.putBlob(repository, content);
    source.close("first", "right");
    const from = (name: string, login?: string) =>
      get(name, { file: blobAt(`registry.example/${name}`, login), delivery });
    await from("first", "right");
    await from("second");
    equal(source.sentBytes, bytes);
    equal(paths.includes(readPath), delivery === "stream");
    await rejects(from("first", "wrong"), { code: "refused" });
    await rejects(from("third"), { code: "refused" });
  });
}

test("a blob's file is not handed over unverified, or to a registry that only claims it", async (t) => {
  const { client, source } = await setUp(t);
  const handOver = (name: string) => {
    const info = { bytes, version: digest, ranges: true, headers: {} };
    return client.handOver(blobAt(name), info, { start: 0, hardLink: false, inbox: null }, signal);
  };
  source.putBlob("real", content);
  source.putFalseBlob("false", digest, Buffer.alloc(bytes));
  const { promise: reported, resolve: proceed } = Promise.withResolvers<void>();
  const { read } = source;
  source.read = async (...request) => {
    const opened = await read(...request);
    ok(opened.ok);
    const value = (async function* () {
      let sent = 0;
      for await (const chunk of opened.value) {
        if (sent > bytes * 0.9) await reported;
        sent += chunk.length;
        yield chunk;
      }
    })();
    return { ok: true, value };
  };
  const events = await handOver("registry.example/real");
  ok(events.ok);
  const ends: number[] = [];
  for await (const { cached } of events.value) {
    proceed();
    if (cached === undefined) continue;
    ends.push(cached.end);
    break;
  }
  deepEqual(ends, [bytes]);
  await rejects(handOver("other.example/false"), /did not prove that it has/);
});

test("the manifest of a blocked artifact is refused", async (t) => {
  const { client, source, supernode } = await setUp(t);
  const manifest = Buffer.from('{"schemaVersion":2}');
  const blocked = source.putManifest("app", "v1", manifest);
  const describe = () => client.describe(fileAt("oci://registry.example/app/manifests/v1"), signal);
  const before = await describe();
  deepEqual(before.ok && before.value.content?.bytes, manifest);
  const entries = [{ digest: blocked, prefixes: [], manifests: [], blobs: [] }];
  const list = { id: blockListId("main"), version: 1, registry: "registry.example", entries };
  ok(supernode.supernode.blocks.publish(list).ok);
  const after = await describe();
  equal(after.ok || after.error.status, 451);
});
