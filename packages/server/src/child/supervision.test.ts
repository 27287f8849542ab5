import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { endOf, startWatchdog } from "./supervision.ts";

/** Watches a real process, which echoes messages, on a simulated clock. */
function start(t: TestContext) {
  const world = createSimulatedWorld(1);
  const child = spawn(process.execPath, ["-e", "process.on('message', (m) => process.send(m))"], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  t.after(() => child.kill("SIGKILL"));
  const faults: string[] = [];
  const watchdog = startWatchdog(world.env, child, (fault) => faults.push(fault));
  const pass = (ms: number) => world.drive(world.env.clock.sleep(ms));
  const beat = () => Promise.all([once(child, "message"), child.send("beat")]);
  return { child, faults, watchdog, pass, beat, ended: endOf(child) };
}

test("a child lives while it sends messages, and is killed once it is frozen", async (t) => {
  const { child, faults, pass, beat, ended } = start(t);
  await pass(59_000);
  await beat();
  child.kill("SIGSTOP");
  await pass(59_000);
  assert.deepEqual(faults, []);
  await pass(2_000);
  assert.deepEqual(faults, ["does not respond"]);
  assert.equal(await ended, "killed by SIGKILL");
});

test("a child has five minutes for its first message", async (t) => {
  const { faults, pass } = start(t);
  await pass(299_000);
  assert.deepEqual(faults, []);
  await pass(2_000);
  assert.deepEqual(faults, ["does not respond"]);
});

test("messages do not extend the time that a child has to stop", async (t) => {
  const { faults, watchdog, pass, beat, ended } = start(t);
  watchdog.expectExit(1_000);
  await beat();
  await pass(2_000);
  assert.deepEqual(faults, ["did not stop"]);
  assert.equal(await ended, "killed by SIGKILL");
});
