// Runs seeds for a test in a worker process, where they give the same results as in `npm run sim`.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { SeedResult } from "../run-seed.ts";
import { SeedWorker } from "../seed-workers.ts";

/** `without` names the check to remove or the fault to plant. The worker ends with the test. */
export function seedRunner(
  t: TestContext,
  name: string,
  without: string | null = null,
): (seed: number) => Promise<SeedResult> {
  const worker = new SeedWorker({ name, without });
  t.after(() => worker.end());
  return async (seed) => {
    const result = await worker.run({ seed });
    assert.ok(result !== null, `the worker process exited during seed ${seed} of ${name}`);
    return result;
  };
}
