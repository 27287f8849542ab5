import assert from "node:assert/strict";
import test from "node:test";
import { setHold } from "../meta/testing/holds.ts";
import { createJobWorker, type JobKind } from "./index.ts";
import { testVendor, withJobs } from "./testing/job-world.ts";

class OwnKind implements JobKind {
  readonly name = testVendor.type;
  readonly runsMax = 1;
  readonly triesMax = 1;
  readonly kept = 10;
  runs = 0;

  async run(): Promise<void> {
    this.runs += 1;
  }
}

for (const reason of ["loss", "found"] as const) {
  test(`a program's kind without effects runs, except during the hold (${reason})`, () =>
    withJobs({}, async ({ env, store, calm, ask, pass }) => {
      const kind = new OwnKind();
      const stop = new AbortController();
      const worker = createJobWorker(env, { store, kinds: [kind] }, { owner: "a" });
      const running = worker.run(stop.signal);
      const runs: number[] = [];
      for (const sinceMs of [null, env.clock.now(), null]) {
        await setHold(calm, reason, sinceMs);
        await ask({});
        await pass(5);
        runs.push(kind.runs);
      }
      stop.abort();
      await running;
      assert.deepEqual(runs, [1, 1, 3]);
    }));
}
