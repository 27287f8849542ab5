// The audit log records pulls without a write for each pull.

import assert from "node:assert/strict";
import test from "node:test";
import { IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { auditTermsOf } from "../../base/events/audit-terms.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import type { MetaWorld } from "../../base/meta/testing/meta-world.ts";
import {
  overlapped,
  pushImage,
  repository,
  tag,
  testImage,
  undeterminedOnce,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { listKnownCaches } from "./caches.store.ts";
import { createPullLog, gatheredMax, toldAgainMs } from "./pull-log.ts";
import { createPullCounter } from "./pulls.job.ts";
import { readPullCounts } from "./pulls.store.ts";
import { allCaches } from "./tables.store.ts";

const app = repository("library/app");
const image = testImage("one");
const { digest } = image;

/** Returns the logged pulls in order, in the form `ci library/app:v1`. */
async function pulled({ read }: MetaWorld): Promise<string[]> {
  assert.deepEqual(await read(brokenInvariants), []);
  const entries = await read((reader) => reader.scan(outboxRows.range(), { limit: 2_000 }));
  const events = entries.map(({ value }) => outboxRows.decode(value));
  return events
    .filter((event) => auditTermsOf(event).operation === "pull")
    .map((event) => `${event.actor} ${auditTermsOf(event).resource}`);
}

test("who pulled what is told once in a while, not for each pull", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    await pushImage(store, app, image, ["v1"]);
    const log = createPullLog(env, { store });
    const ofTag = { repository: app, digest, tag: tag("v1"), actor: "ci" };
    const ofDigest = { ...ofTag, tag: null, actor: "ann" };
    for (const pull of [ofTag, ofTag, ofDigest]) log.note(pull);
    log.note({ ...ofTag, repository: repository("library/gone") });
    assert.deepEqual(await pulled(meta), []);
    await log.write();
    const first = ["ci library/app:v1", `ann library/app@${digest}`];
    assert.deepEqual(await pulled(meta), first);
    log.note(ofTag);
    await log.write();
    assert.deepEqual(await pulled(meta), first);
    await env.clock.sleep(toldAgainMs);
    log.note(ofTag);
    await log.write();
    assert.deepEqual(await pulled(meta), [...first, "ci library/app:v1"]);
  }));

test("a burst of pulls is logged without waiting for the interval", () =>
  withMeta({}, async (meta) => {
    await pushImage(meta.store, app, image);
    const counter = createPullCounter(meta.env, meta);
    for (let n = 0; n < 1_200; n += 1) counter.note(app, digest, { actor: `user-${n}`, tag: null });
    await meta.env.clock.sleep(5_000);
    assert.equal((await pulled(meta)).length, 1_200);
  }));

for (const writes of [0, 1, 2]) {
  test(`a pull is logged and counted once if the disk is full after ${writes} writes`, () =>
    withMeta({}, async (meta) => {
      await pushImage(meta.store, app, image);
      let left = writes;
      const transact: Store["transact"] = (body) =>
        left-- === 0 ? Promise.reject(new IoError("full", "no space")) : meta.store.transact(body);
      const store = { ...overlapped(meta.store, async () => {}), transact };
      const counter = createPullCounter(meta.env, { store });
      counter.note(app, digest, { actor: "ci", tag: null });
      await counter.flush();
      assert.deepEqual(await pulled(meta), []);
      await runLoops(meta.env, [counter.loop], AbortSignal.abort());
      assert.equal((await pulled(meta)).length, 1);
      assert.deepEqual(await meta.read((reader) => readPullCounts(reader, [app])), [1]);
    }));
}

test("an undetermined commit loses no entry, and the buffer has a limit", () =>
  withMeta({}, async (meta) => {
    await pushImage(meta.store, app, image);
    const log = createPullLog(meta.env, {
      store: undeterminedOnce(meta.store, false, async () => {}),
    });
    const pull = { repository: app, digest, tag: null, actor: "ci" };
    log.note(pull);
    await log.write();
    assert.equal((await pulled(meta)).length, 1);
    for (let n = 0; n <= gatheredMax; n += 1) log.note({ ...pull, actor: `${n}` });
    assert.equal(log.size(), gatheredMax);
  }));

test("an unreadable list of caches is replaced, and pulls are still logged", () =>
  withMeta({}, async (meta) => {
    await pushImage(meta.store, app, image);
    await meta.store.transact(async (at) => at.put(allCaches.key(null), Buffer.from("{")));
    const counter = createPullCounter(meta.env, meta);
    counter.note(app, digest, { actor: "ci", tag: null, cache: "192.0.2.1" });
    await counter.flush();
    assert.equal((await pulled(meta)).length, 1);
    assert.equal((await meta.read((at) => listKnownCaches(at, null))).length, 1);
  }));
