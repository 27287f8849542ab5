import assert from "node:assert/strict";
import test from "node:test";
import { bindChecks, runChecks } from "@sampan/env/health";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { setPaused } from "../../base/jobs/queues.ts";
import { setHold } from "../../base/meta/testing/holds.ts";
import {
  type MetaWorld,
  nowMs,
  pushImage,
  repository,
  testImage,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { createHold, deleteHold, renewHold } from "../../recovery/backup/holds.store.ts";
import { settleLoss } from "../../recovery/lost-commits/decision.ts";
import { trashUnprotected } from "../trash/space/min-age.health.ts";
import { createCollector, garbageCollection } from "./collect.job.ts";
import { gcChecks } from "./gc.health.ts";

const by = { actor: "tester", nowMs };
const graceMs = 86_400_000;

/** The clock of an unused store catches up only after its next read. */
async function pass({ env, read }: MetaWorld, ms: number): Promise<void> {
  await env.clock.sleep(ms);
  await read(() => env.clock.sleep(1_000));
}

async function shown({ env, store }: MetaWorld): Promise<string[]> {
  const deps = { store, graceMs, blobs: createMemoryBlobs(env) };
  const checks = bindChecks<typeof deps>(deps, [...gcChecks, trashUnprotected]);
  return (await runChecks(env.clock, checks)).map(({ check, object }) => `${check} ${object}`);
}

test("a paused queue, read-only mode and an unprotected bin are findings until they end", () =>
  withMeta({}, async (meta) => {
    const all = ["gc-paused queue", "gc-paused read-only mode", "trash-unprotected trash_min_age"];
    for (const paused of [true, false]) {
      value(await setPaused(meta.store, garbageCollection, { ...by, paused }));
      const change = { read_only: paused, trash_min_age: paused ? "0" : "1d" };
      value(await changeConfiguration(meta.store, { ...by, change }));
      assert.deepEqual(await shown(meta), paused ? all : []);
    }
  }));

test("a backup is a finding from its second day until it ends", () =>
  withMeta({}, async (meta) => {
    value(await createHold(meta.env, meta.store, { ...by, id: "b" }));
    assert.deepEqual(await shown(meta), []);
    await pass(meta, 25 * 3_600_000);
    value(await renewHold(meta.store, "b"));
    assert.deepEqual(await shown(meta), ["gc-paused backup"]);
    value(await deleteHold(meta.store, "b"));
    assert.deepEqual(await shown(meta), []);
  }));

test("work that is long past its grace period is a finding until the collector runs", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    await pushImage(store, repository("library/app"), testImage("a"));
    await pass(meta, graceMs);
    assert.deepEqual(await shown(meta), []);
    await pass(meta, 7 * 3_600_000);
    assert.deepEqual(await shown(meta), ["gc-stalled queue"]);
    const collector = createCollector(env, { store, blobs: createMemoryBlobs(env) }, { graceMs });
    await collector.round(new AbortController().signal);
    assert.deepEqual(await shown(meta), []);
  }));

test("work that a loss has held is late only from the end of the hold", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    await pushImage(store, repository("library/app"), testImage("a"));
    await setHold(store, "loss", env.clock.now());
    await pass(meta, graceMs + 7 * 3_600_000);
    await settleLoss(env, { store, blobs: createMemoryBlobs(env) });
    assert.deepEqual(await shown(meta), []);
    await pass(meta, 7 * 3_600_000);
    assert.deepEqual(await shown(meta), ["gc-stalled queue"]);
  }));
