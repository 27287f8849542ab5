import assert from "node:assert/strict";
import { test } from "node:test";
import { Op } from "../../proto/kvrpcpb.ts";
import { call, contextOf, withStore } from "../testing/store-world.ts";

test("the safe timestamp follows the broadcasts of a pipelined transaction, up to its commit", () =>
  withStore({ timestamp: () => 100n }, async ({ store, regions }) => {
    const context = contextOf(regions()[0] ?? assert.fail(), "v1");
    const key = Buffer.from("k");
    const mutations = [{ op: Op.put, key, value: key }];
    await call(store, "KvFlush", {
      context,
      mutations,
      primaryKey: key,
      startTs: 10n,
      generation: 1n,
    });
    const safeTsAfter = async (status: object) => {
      await call(store, "BroadcastTxnStatus", { txnStatus: [{ startTs: 10n, ...status }] });
      return (await call(store, "GetStoreSafeTS", {})).safeTs;
    };
    assert.equal(await safeTsAfter({ startTs: 9n, minCommitTs: 90n }), 10n);
    assert.equal(await safeTsAfter({ minCommitTs: 40n }), 39n);
    assert.equal(await safeTsAfter({ minCommitTs: 40n, commitTs: 60n }), 59n);
    await call(store, "KvResolveLock", { context, startVersion: 10n, commitVersion: 60n });
    assert.equal(await safeTsAfter({ commitTs: 60n, isCompleted: true }), 100n);
  }));
