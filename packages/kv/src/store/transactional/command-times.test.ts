// Which commands count as a read, so that a later one-phase commit gets a later timestamp.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "../../engine/memory.ts";
import type { Draft } from "../../proto/codec.ts";
import { Op } from "../../proto/kvrpcpb.ts";
import type { RequestOf, TransactionalCommand } from "../commands.ts";
import { type Caller, createCaller } from "./testing/command-caller.ts";
import { createClockwork, createScheduler, wholeRange } from "./testing/command-world.ts";

type Name = TransactionalCommand["type"];

const key = Buffer.from("a");
const keys = [key];
const ts = 100n;
const only = (op: number) => ({ mutations: [{ op, key }], primaryLock: key, startVersion: ts });

/** "stricter" marks a request that counts as a read here, although it does not in TiKV. */
const table: {
  readonly [Each in Name]: readonly ["read" | "stricter" | "no read", Draft<RequestOf<Each>>][];
} = {
  get: [
    ["read", { key, version: ts }],
    ["no read", { key, version: 2n ** 64n - 1n }],
  ],
  batchGet: [["read", { keys, version: ts }]],
  scan: [["read", { limit: 1, version: ts }]],
  bufferBatchGet: [["read", { keys, version: ts }]],
  scanLock: [["read", { maxVersion: ts }]],
  prewrite: [
    ["read", only(Op.checkNotExists)],
    ["read", only(Op.insert)],
    ["no read", only(Op.put)],
  ],
  flush: [
    ["read", { mutations: [{ op: Op.checkNotExists, key }], startTs: ts, generation: 1n }],
    ["stricter", { mutations: [{ op: Op.put, key }], startTs: ts, generation: 1n }],
  ],
  pessimisticLock: [
    [
      "read",
      { ...only(Op.pessimisticLock), startVersion: 5n, forUpdateTs: ts, checkExistence: true },
    ],
    ["stricter", { ...only(Op.pessimisticLock), startVersion: 5n, forUpdateTs: ts }],
  ],
  checkTxnStatus: [
    ["read", { primaryKey: key, lockTs: ts }],
    ["read", { primaryKey: key, lockTs: 5n, callerStartTs: ts }],
    ["read", { primaryKey: key, lockTs: 5n, currentTs: ts }],
    ["no read", { primaryKey: key, lockTs: ts, currentTs: 2n ** 60n }],
  ],
  checkSecondaryLocks: [["read", { keys, startVersion: ts }]],
  cleanup: [["read", { key, startVersion: ts }]],
  batchRollback: [["stricter", { keys, startVersion: ts }]],
  resolveLock: [
    ["stricter", { startVersion: ts }],
    ["stricter", { txnInfos: [{ txn: ts }] }],
  ],
  commit: [["no read", { keys, startVersion: ts, commitVersion: ts + 1n }]],
  txnHeartBeat: [["no read", { primaryLock: key, startVersion: ts }]],
  pessimisticRollback: [["no read", { keys, startVersion: ts, forUpdateTs: ts }]],
  gc: [["no read", { safePoint: 5n }]],
};

function withStore(body: (call: Caller) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, { delayMsMax: 4, readsPerWait: 3 });
  const parts = { engine, placement: createClockwork(), regions: wholeRange };
  return world.drive(body(createCaller(createScheduler(world.env, parts))));
}

for (const [name, rows] of Object.entries(table)) {
  for (const [index, [kind, request]] of rows.entries()) {
    test(`${name}, request ${index + 1}: ${kind}`, () =>
      withStore(async (call) => {
        await call(name as Name, request as never);
        const primaryLock = Buffer.from("other");
        const mutations = [{ op: Op.put, key: primaryLock }];
        const written = await call("prewrite", {
          mutations,
          primaryLock,
          startVersion: 10n,
          tryOnePc: true,
        });
        assert.equal(written.onePcCommitTs, kind === "no read" ? 11n : ts + 1n);
      }));
  }
}

test("an absence check returns a min_commit_ts that does not depend on other reads", () =>
  withStore(async (call) => {
    await call("get", { key, version: 500n });
    const check = (more: Draft<RequestOf<"prewrite">>) =>
      call("prewrite", { ...only(Op.checkNotExists), ...more });
    assert.equal((await check({ useAsyncCommit: true })).minCommitTs, ts + 1n);
    assert.equal((await check({ useAsyncCommit: true, minCommitTs: 120n })).minCommitTs, 120n);
    assert.equal((await check({ tryOnePc: true })).onePcCommitTs, ts + 1n);
    assert.equal((await check({})).minCommitTs, 0n);
  }));
