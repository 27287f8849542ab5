import { deepEqual, equal, match, ok } from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { lockInKernel } from "./kernel-lock.ts";

const namespaces = "--map-root-user --pid --net --mount-proc --fork".split(" ");

/** Opens the data directory, prints the result and stays until standard input closes. */
const holder = `
  const { openDataDirectory } = await import("${new URL("./data-directory.js", import.meta.url)}");
  const options = { path: process.argv[1], create: "directory", version: "1", store: "elsewhere" };
  const opened = await openDataDirectory({ info() {}, warn() {} }, options);
  console.log(opened.ok ? "opened" : opened.error);
  process.stdin.resume();`;

async function openInContainer(context: TestContext, path: string) {
  const node = [process.execPath, "--input-type=module", "--eval", holder, path];
  const child = spawn("unshare", [...namespaces, ...node], { stdio: ["pipe", "pipe", "inherit"] });
  context.after(() => void child.stdin.destroy());
  const [line] = await once(child.stdout, "data");
  const kill = async (): Promise<void> => {
    const pid = await readFile(`/proc/${child.pid}/task/${child.pid}/children`, "utf8");
    ok(Number(pid) > 1);
    process.kill(Number(pid), "SIGKILL");
    await once(child, "exit");
  };
  return { result: String(line).trim(), kill };
}

test("only one container holds a data directory, until it is killed", async (context) => {
  if (spawnSync("unshare", [...namespaces, "true"]).status !== 0) {
    return context.skip("this user cannot create namespaces");
  }
  const path = await mkdtemp(join(tmpdir(), "sampan-lock-"));
  context.after(() => rm(path, { recursive: true }));
  const first = await openInContainer(context, path);
  equal(first.result, "opened");
  const lockFile = await readFile(join(path, "LOCK"), "utf8");

  const second = await openInContainer(context, path);
  match(second.result, /is in use by another sampan, process 1 on .+; stop it first/);
  equal(await readFile(join(path, "LOCK"), "utf8"), lockFile);

  await first.kill();
  equal((await openInContainer(context, path)).result, "opened");
});

test("a missing flock program is not mistaken for a conflict", async () => {
  deepEqual(await lockInKernel(tmpdir(), { program: "no-flock" }), {
    type: "unavailable",
    reason: "no-flock is not installed; install util-linux",
  });
});
