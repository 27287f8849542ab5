// Commands that root runs in the data directory of a service with another user.

import { deepEqual, equal, match } from "node:assert/strict";
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import { launcher } from "../crash/registry/server.ts";
import { type LaunchOptions, launch, run, tryRun } from "../harness/command.ts";
import { returns200 } from "../harness/probes.ts";
import { waitFor } from "../harness/wait.ts";

const skip = process.geteuid?.() !== 0 && "needs root";
const user = { uid: 65534, gid: 65534 };

test("root leaves files that the service's user can open", { skip }, async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "sampan-root-"));
  t.after(() => rm(folder, { recursive: true }));
  await chmod(folder, 0o755);
  const address = await freeAddress();
  const password = "root-commands-password";
  const environment = {
    SAMPAN_ADMIN_PASSWORD: password,
    SAMPAN_ADMIN_LISTEN: "off",
    SAMPAN_ADVISORY_FEED: "off",
    SAMPAN_SUPERNODE_LISTEN: "127.0.0.1:0",
    SAMPAN_URL: `http://${address}`,
    SAMPAN_PASSWORD: password,
  };
  const options = { environment, directory: folder };
  const shell = (script: string) => run("sh", ["-ec", script], options);
  const argsOf = (line: string) => [launcher(), ...line.split(" ")];
  const sampan = (line: string) => run(process.execPath, argsOf(line), options);
  const ofRoot = async (path: string) =>
    (await shell(`find ${path} -user 0`)).split("\n").filter(Boolean);
  async function up(more: LaunchOptions) {
    const args = argsOf(`up --data data --listen ${address}`);
    const server = launch(process.execPath, args, { ...options, ...more });
    t.after(() => server.kill());
    await server.ready(() => returns200(`http://${address}/readyz`));
    return server;
  }

  const first = await up({});
  await sampan("project create team");
  await sampan("backup create backups");
  await first.stop();
  await shell("chown -R 65534:65534 data; chmod 700 backups");

  for (const [name, prepare, line] of [
    ["a password reset", ":", "user reset-password admin --data data"],
    ["a rebuild", "rm -r data/kv", "store rebuild --data data --yes"],
    ["a rotation of the P2P keys", ":", "supernode keys data/cluster --rotate"],
  ] as const) {
    await t.test(`after ${name}`, async () => {
      await shell(prepare);
      await sampan(line);
      deepEqual(await ofRoot("data"), []);
    });
  }

  await t.test(
    "after a restore from a backup that only root can read, and an adoption",
    async () => {
      await shell("install -d -m 700 -o 65534 -g 65534 restored");
      await sampan("backup restore backups --data restored");
      deepEqual(await ofRoot("restored"), []);
      await sampan("kv adopt restored");
      deepEqual(await ofRoot("restored"), []);
    },
  );

  await t.test("after a failure", async () => {
    const args = argsOf("user reset-password absent --data data");
    match((await tryRun(process.execPath, args, options)).stderr, /there is no user absent/);
    deepEqual(await ofRoot("data"), []);
  });

  await t.test("in a volume that belongs to root", async () => {
    await shell("cp -a data volume; chown 0 volume; chmod 770 volume");
    await sampan("user reset-password admin --data volume");
    deepEqual(await ofRoot("volume"), ["volume"]);
  });

  await t.test("in the service's blobs under a new directory", async () => {
    await shell("mkdir -m 700 new; cp -a data/blobs new/");
    await sampan("store rebuild --data new --yes");
    deepEqual(await ofRoot("new/blobs"), []);
  });

  await t.test("behind a link to the user's directory, but not to root's", async () => {
    await shell("cp -a data linked; mv linked/kv disk; ln -s ../disk linked/kv");
    await shell("mkdir private; touch private/file; ln -s ../private ../private/file linked/");
    await sampan("user reset-password admin --data linked");
    deepEqual(await ofRoot("linked disk private"), ["private", "private/file"]);
  });

  await t.test("but not in a directory that is refused", async () => {
    await shell("install -d -o 65534 home; touch home/file");
    equal((await tryRun(process.execPath, argsOf("up --data home"), options)).code, 1);
    deepEqual(await ofRoot("home"), ["home/file"]);
  });

  await t.test("after its process group is killed", async () => {
    const { process: server, ended } = await up({ detached: true });
    match((await ofRoot("data")).join(), /data\/LOCK/);
    process.kill(-Number(server.pid), "SIGKILL");
    await ended;
    await waitFor("the change of owner", async () => (await ofRoot("data")).length === 0);
  });

  await t.test("so that the service starts", async (t) => {
    const asUser = await tryRun(process.execPath, argsOf("--version"), { ...options, user }).catch(
      () => null,
    );
    if (asUser?.code !== 0) return t.skip("only root can read this installation");
    const service = await up({ user });
    match(await sampan("project list"), /team/);
    await service.stop();
  });
});
