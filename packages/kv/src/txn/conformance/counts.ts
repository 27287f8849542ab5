// Conformance cases for `count`: a range's total, and the keys of one page.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CountOptions, Snapshot } from "../txn.ts";
import type { WithStore } from "./subject.ts";
import { commit, key, range, rejectsWith, text } from "./text.ts";

const none = { skip: 0, limit: 0 };

async function counted(
  snapshot: Snapshot,
  bounds: string,
  options: Partial<CountOptions>,
): Promise<string> {
  const { total, keys } = await snapshot.count(range(bounds), { ...none, ...options });
  return [String(total), ...keys.map(text)].join(" ");
}

export function countConformance(name: string, create: WithStore): void {
  const check = (bounds: string, options: Partial<CountOptions>, expected: string): void => {
    test(`${name}: ${bounds} ${JSON.stringify(options)} is "${expected}"`, async () => {
      await create(async ({ store }) => {
        await commit(store, "a=1 b=2 bb=33 c=4 d=5 e=66");
        await commit(store, "b=7 d");
        const snapshot = await store.snapshot();
        await commit(store, "a c f=1 g=1");
        assert.equal(await counted(snapshot, bounds, options), expected);
        snapshot.release();
      });
    });
  };
  check("..", {}, "5");
  check("..", { limit: 2 }, "5 a b");
  check("..", { skip: 1, limit: 2 }, "5 b bb");
  check("..", { skip: 4, limit: 9 }, "5 e");
  check("..", { skip: 5, limit: 9 }, "5");
  check("..", { skip: 4_000_000_000, limit: 10_240 }, "5");
  check("b..d", { limit: 9 }, "3 b bb c");
  check("x..y", { limit: 9 }, "0");
  check("c..a", { limit: 9 }, "0");
  check("..", { limit: 9, keyPart: { from: 0, bytes: key("b") } }, "2 b bb");
  check("..", { limit: 9, keyPart: { from: 1, bytes: key("b") } }, "1 bb");
  check("..", { limit: 9, keyPart: { from: 9, bytes: key("b") } }, "0");
  check("..", { limit: 9, valueStart: key("3") }, "1 bb");
  check("..", { limit: 9, valueStart: key("333") }, "0");
  check(
    "..",
    { skip: 1, limit: 1, valueStart: key("7"), keyPart: { from: 0, bytes: key("b") } },
    "1",
  );

  test(`${name}: a value of more than 255 bytes matches no prefix`, async () => {
    await create(async ({ store }) => {
      await commit(store, `a=${"x".repeat(255)} b=${"x".repeat(256)} c=`);
      const snapshot = await store.snapshot();
      assert.equal(await counted(snapshot, "..", { limit: 9, valueStart: key("x") }), "1 a");
      assert.equal(await counted(snapshot, "..", { limit: 9, valueStart: key("") }), "3 a b c");
      snapshot.release();
    });
  });

  test(`${name}: thousands are counted, and paged at any depth`, async () => {
    await create(async ({ store }) => {
      const names = Array.from({ length: 4_500 }, (_, index) => `k${10_000 + index}`);
      await store.transact(async (transaction) => {
        for (const each of names) transaction.put(key(each), key("v"));
      });
      const snapshot = await store.snapshot();
      for (const [skip, limit] of [
        [0, 3],
        [990, 20],
        [3_000, 1_500],
        [4_499, 2],
      ] as const) {
        const page = names.slice(skip, skip + limit);
        const expected = [names.length, ...page].join(" ");
        assert.equal(await counted(snapshot, "..", { skip, limit }), expected);
      }
      snapshot.release();
    });
  });

  test(`${name}: what is out of bounds is refused`, async () => {
    await create(async ({ store }) => {
      const snapshot = await store.snapshot();
      const count = (options: Partial<CountOptions>) => counted(snapshot, "..", options);
      await rejectsWith("limit", count({ limit: 10_241 }));
      await rejectsWith("limit", count({ limit: -1 }));
      await rejectsWith("limit", count({ skip: -1 }));
      await rejectsWith("limit", count({ skip: 2 ** 32 }));
      await rejectsWith("limit", count({ keyPart: { from: 0.5, bytes: key("a") } }));
      snapshot.release();
      await rejectsWith("closed", count({}));
    });
  });
}
