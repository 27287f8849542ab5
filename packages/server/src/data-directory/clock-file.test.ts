import assert from "node:assert/strict";
import { mkdtemp, rm, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { trustedTime } from "@sampan/env";
import { bindChecks, clockLeap, runChecks } from "@sampan/env/health";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { keepClockHistory } from "./clock-file.ts";

const hour = 3_600_000;
const year = 8_760 * hour;
const start = Date.UTC(2027, 0, 1);

async function runAt(directory: string, nowMs: number): Promise<[ageMs: number, findings: number]> {
  const { env, main } = createSimulatedWorld(1);
  main.jumpWallClock(nowMs - env.clock.now());
  const stop = await keepClockHistory(env, directory);
  await stop();
  const findings = await runChecks(env.clock, bindChecks(env, [clockLeap]));
  return [trustedTime(env.clock).ageOf(start), findings.length];
}

for (const content of [null, "{", '{"seenMs":1,"leaps":[null],"corrections":[]}']) {
  test(`leaps between runs are noticed, starting with the file ${content}`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), "sampan-clock-"));
    t.after(() => rm(directory, { recursive: true, maxRetries: 5 }));
    await writeFile(join(directory, "FORMAT"), "");
    await utimes(join(directory, "FORMAT"), new Date(start), new Date(start));
    if (content !== null) await writeFile(join(directory, "CLOCK"), content);
    for (const wrongMs of [start + year, 0, start - 8 * hour]) {
      assert.deepEqual(await runAt(directory, wrongMs), [0, 1]);
      assert.deepEqual(await runAt(directory, wrongMs), [0, 1]);
      assert.deepEqual(await runAt(directory, start), [0, 0]);
    }
    assert.deepEqual(await runAt(directory, start + 16 * hour), [0, 0]);
  });
}
