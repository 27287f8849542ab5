// A damaged record must not let retention delete an image whose pull is unknown.

import assert from "node:assert/strict";
import { test } from "node:test";
import { nowMs, value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { damageAndRepair } from "../../base/meta/testing/repair.ts";
import { checkIn, readPullLoss, requestFlush } from "./counters.store.ts";
import { flushRequests, lastLoss, pullCounters } from "./tables.store.ts";

const record = { instance: "a", process: "1", writes: 0, request: 7 };
const first = { record, writesBefore: null, dropped: null, isLast: false, nowMs };

test("a request to write pulls is not answered already if the last one is damaged", () =>
  withMeta({}, async ({ calm }) => {
    value(await checkIn(calm, first));
    await calm.transact(async (at) => at.put(flushRequests.key(null), Uint8Array.of(0)));
    assert.equal(value(await requestFlush(calm)), 8);
  }));

test("the repair of a counter or of the last loss leads to a loss", () =>
  withMeta({}, async ({ calm, read }) => {
    value(await checkIn(calm, first));
    await damageAndRepair(calm, pullCounters.key("a"), nowMs);
    value(await checkIn(calm, { ...first, writesBefore: 0, nowMs: nowMs + 1 }));
    assert.equal((await read(readPullLoss))?.untilMs, nowMs + 1);
    await damageAndRepair(calm, lastLoss.key(null), nowMs + 2);
    assert.equal((await read(readPullLoss))?.untilMs, nowMs + 2);
  }));
