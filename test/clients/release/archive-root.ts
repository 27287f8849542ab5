// Unpacks the archive in a bare root as an ordinary user, and runs a registry, an agent and a store there.

import { equal, match, ok } from "node:assert/strict";
import { cp, mkdir, readFile, symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { randomImage, seededRandom, writeLayout } from "@sampan/oci/testing";
import { run } from "../../harness/command.ts";
import { install } from "../install.ts";
import { finish, type Running, start } from "../package/program.ts";
import { openPortal, password } from "../package/servers.ts";
import type { ReleaseUnderTest } from "./release.ts";
import { inRoot, nobody } from "./root.ts";

export async function checkInRoot({ archive }: ReleaseUnderTest, root: string): Promise<void> {
  await install([{ command: "skopeo", packages: ["skopeo"] }]);
  const [registry, supernode] = [await freeAddress(), await freeAddress()];
  // There is no HOME.
  const environment = {
    PATH: "/usr/sbin:/usr/bin:/sbin:/bin",
    SAMPAN_ADVISORY_FEED: "off",
    SAMPAN_ADMIN_PASSWORD: password,
    SAMPAN_URL: `http://${registry}`,
  };
  const shell = { program: "unshare", home: root, environment };
  const asUser = inRoot(root, { uid: nobody });
  const command = (...args: string[]) => finish(shell, [...asUser, ...args]);
  const parent = "/my programs";
  const unpacked = join(parent, basename(archive, ".tar.gz"));
  const sampan = join(unpacked, "bin", "sampan");
  const servers: Running[] = [];
  const serve = async (address: string, args: readonly string[]) => {
    const server = start(shell, [...asUser, sampan, ...args]);
    servers.unshift(server);
    await server.ready(`http://${address}/readyz`);
    return server;
  };
  const listFiles = () => run("find", [join(root, parent), "-printf", "%P %C@\n"]);

  await cp(archive, join(root, "archive.tar.gz"));
  await mkdir(join(root, parent));
  await run("chown", [String(nobody), join(root, parent), join(root, "archive.tar.gz")]);
  const startMs = performance.now();
  await command("tar", "-xzf", "/archive.tar.gz", "-C", parent);
  const filesBefore = await listFiles();
  try {
    const data = ["--data", "/tmp/registry"];
    const ports = ["--listen", registry, "--admin-listen", "off", "--supernode-listen", supernode];
    const up = await serve(registry, ["up", ...data, ...ports]);
    console.log(
      `     from unpacking to ready: ${((performance.now() - startMs) / 1000).toFixed(1)} s`,
    );
    await openPortal(registry);
    const image = randomImage(seededRandom(1), { layers: 3, layerBytes: 3_000_000 });
    await writeLayout(join(root, "image"), { v1: image });
    const copy = (...args: string[]) =>
      run("skopeo", [
        "--insecure-policy",
        "copy",
        "--src-tls-verify=false",
        "--dest-tls-verify=false",
        ...args,
      ]);
    const pull = async (host: string, name: string) => {
      await copy(`docker://${host}/library/app:v1`, `dir:${join(root, name)}`);
      ok((await readFile(join(root, name, "manifest.json"))).equals(image.manifest.bytes));
    };
    await copy(
      `--dest-creds=admin:${password}`,
      `oci:${root}/image:v1`,
      `docker://${registry}/library/app:v1`,
    );
    await pull(registry, "direct");
    match(await command(sampan, "project", "list"), /library/);
    ok(up.output().includes(`'${sampan}' project create`), up.output());

    const token = /join_\S+/.exec(await command(sampan, "supernode", "token", ...data))?.[0] ?? "";
    const [mirror, admin] = [await freeAddress(), await freeAddress()];
    await serve(admin, [
      ...["agent", "join", supernode, "--token", token, "--data", "/tmp/agent"],
      ...["--listen", mirror, "--admin-listen", admin, "--pieces-listen", await freeAddress()],
      ...["--default-registry", registry],
    ]);
    await pull(mirror, "mirrored");
    await symlink(`.${unpacked}/bin/dfget`, join(root, "dfget"));
    const url = `http://${registry}/api/v2.0/ping`;
    match(
      await command("/dfget", url, "--agent", mirror, "--output", "/tmp/ping"),
      /through the agent/,
    );

    const [pd, status] = [await freeAddress(), await freeAddress()];
    await serve(status, [
      ...["kv", "up", "--data", "/tmp/kv", "--pd-listen", pd],
      ...["--store-listen", await freeAddress(), "--status-listen", status],
    ]);
    await command(sampan, "kv", "put", "drink", "oolong", "--pd", pd);
    match(await command(sampan, "kv", "get", "drink", "--pd", pd), /oolong/);
    match(await command(sampan, "docs", "backup"), /backup create/);
  } finally {
    for (const server of servers) await server.stop();
  }
  for (const server of servers) equal(await server.ended, 0, server.output());
  ok((await listFiles()) === filesBefore, "the program changed its own folder");
}
