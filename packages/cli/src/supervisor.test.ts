// Tests bin/supervisor.cjs with real processes.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const path = fileURLToPath(new URL("../bin/supervisor.cjs", import.meta.url));

function supervised(script: string) {
  const supervisor = 'require(process.argv[1]).supervise(["-e", process.argv[2]])';
  return spawn(process.execPath, ["-e", supervisor, path, script]);
}

test("only an agent that is pid 1 gets a supervisor", () => {
  const { needsSupervisor } = createRequire(import.meta.url)(path);
  equal(needsSupervisor(1, ["agent", "join", "s1.example:8002"]), true);
  equal(needsSupervisor(1, ["serve", "agent"]), true);
  equal(needsSupervisor(1, ["serve", "registry"]), false);
  equal(needsSupervisor(2, ["serve", "agent"]), false);
});

test("the supervisor forwards a stop signal and the exit code", async () => {
  const supervisor = supervised(
    'process.on("SIGTERM", () => process.exit(7)); process.stdin.resume(); console.log("ready")',
  );
  await once(supervisor.stdout, "data");
  supervisor.kill("SIGTERM");
  deepEqual(await once(supervisor, "exit"), [7, null]);
});

test("the supervisor exits with 137 if the child is killed", async () => {
  deepEqual(await once(supervised('process.kill(process.pid, "SIGKILL")'), "exit"), [137, null]);
});

test("the supervisor passes on the descriptors that systemd has passed", async () => {
  const supervisor = 'require(process.argv[1]).supervise(["-e", "fs.writeSync(3, `passed`)"])';
  const script = 'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@" 3>&1';
  const shell = spawn("sh", ["-c", script, "sh", process.execPath, "-e", supervisor, path]);
  equal(await text(shell.stdout), "passed");
});

const needsProc = { skip: process.platform !== "linux" && "needs Linux" };

test("the supervisor hides a join token in its arguments", needsProc, async (context) => {
  const supervisor = supervised('process.stdin.resume(); console.log("ready") // join_secret');
  context.after(() => supervisor.kill());
  await once(supervisor.stdout, "data");
  const shown = await readFile(`/proc/${supervisor.pid}/cmdline`, "utf8");
  doesNotMatch(shown, /secret/);
  match(shown, /join_/);
});
