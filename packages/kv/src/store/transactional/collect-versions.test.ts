// A Raft snapshot or a restore may replace the rows that GC has just read.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { dataRange, encodeWrite, newWrite, versionKey, type WriteType } from "../../core/index.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { Applier } from "../apply.ts";
import { collectVersions } from "./collect-versions.ts";

test("a delete is not collected before an older put that a snapshot brings meanwhile", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const engine = createMemoryEngine(env, { delayMsMax: 50 });
  const commit = (type: WriteType, at: bigint) => {
    const batch = createWriteBatch();
    const write = newWrite(type, at - 1n, type === "put" ? Buffer.from("value") : null);
    batch.put("write", versionKey(Buffer.from("key"), at), encodeWrite(write));
    return engine.write(batch, { sync: true });
  };
  await world.drive(commit("delete", 20n));
  let ingested: number | null = null;
  void commit("put", 10n).then(() => {
    ingested = 1;
  });
  const all = dataRange(Buffer.alloc(0), null);
  const parts = { env, engine, ingested: () => ingested, pauseMs: 0 };
  await world.drive(collectVersions(parts, all, { safePoint: 30n, signal: null }));
  assert.equal(await engine.first("write", all, null), null);
});

test("a record that a restore replaces during the scan is not collected", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const applier = new Applier(env.clock, createMemoryEngine(env, { delayMsMax: 50 }), "v1");
  await world.drive(applier.open());
  const { engine, past } = applier;
  const key = versionKey(Buffer.from("key"), 20n);
  const store = (record: Buffer) => {
    const batch = createWriteBatch();
    batch.put("write", key, record);
    return engine.write(batch, { sync: true });
  };
  await world.drive(store(encodeWrite(newWrite("delete", 10n, null))));
  const put = encodeWrite(newWrite("put", 15n, Buffer.from("value")));
  let replaced: Promise<void> | null = null;
  const accept = (): boolean => {
    replaced ??= store(put);
    return true;
  };
  const options = { safePoint: 30n, signal: null, accept };
  await world.drive(
    collectVersions({ env, engine, past, pauseMs: 0 }, dataRange(Buffer.alloc(0), null), options),
  );
  await replaced;
  assert.deepEqual(await engine.get("write", key, null), put);
});
