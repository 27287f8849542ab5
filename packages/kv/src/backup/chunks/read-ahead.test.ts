import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { readAhead, type Sequence } from "./read-ahead.ts";

test("values come in order and within the limits, up to a failure that stops all reading", async (t) => {
  let [produced, consumed, running, aheadMax] = [0, 0, 0, 0];
  async function* sequences(): AsyncGenerator<Sequence<number>> {
    for (let first = 0; ; first += 100) {
      yield async (emit) => {
        running += 1;
        try {
          for (let value = first; value < first + 100; value++) {
            assert.notEqual(value, 505, "failed");
            aheadMax = Math.max(aheadMax, ++produced - consumed);
            await emit(value);
          }
        } finally {
          running -= 1;
        }
      };
    }
  }
  const limits = { sequencesMax: 3, bytesMax: 40, batchMax: 4, bytesOf: () => 1 };
  await assert.rejects(async () => {
    for await (const batch of readAhead(sequences(), limits, t.signal)) {
      for (const value of batch) assert.equal(value, consumed++);
      await setImmediate();
    }
  }, /failed/);
  assert.deepEqual([consumed, running], [505, 0]);
  assert.ok(aheadMax >= 40 && aheadMax <= 40 + 2 * 4 + 3, `${aheadMax} values were waiting`);
});
