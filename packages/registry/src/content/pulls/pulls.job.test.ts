// Pulls are counted with a delay of some seconds, and never twice.

import assert from "node:assert/strict";
import test from "node:test";
import { computeDigest } from "@sampan/oci/model";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import type { MetaWorld } from "../../base/meta/testing/meta-world.ts";
import {
  nowMs,
  pushImage,
  repository,
  tag,
  testImage,
  undeterminedOnce,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { deleteManifest } from "../manifests/manifest-removal.ts";
import { listTimedTags } from "../tags/tags.ts";
import { createPullCounter } from "./pulls.job.ts";
import { addPulls, readPullCounts, readPullTimes } from "./pulls.store.ts";

const app = repository("library/app");
const one = testImage("one");
const two = testImage("two");
/** A write is due after 10 s, and the loop checks that every 2 s. */
const untilWrittenMs = 13_000;

async function counted({ read }: MetaWorld): Promise<readonly (number | null)[]> {
  assert.deepEqual(await read(brokenInvariants), []);
  return read(async (reader) => [
    ...(await readPullCounts(reader, [app])),
    ...(await readPullTimes(reader, app, [one.digest, two.digest])),
  ]);
}

test("what was pulled is written now and then, and at the end", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    for (const image of [one, two]) await pushImage(store, app, image);
    const pulls = createPullCounter(env, { store });
    const stop = new AbortController();
    const running = runLoops(env, [pulls.loop], stop.signal);
    pulls.note(app, one.digest, null);
    pulls.note(app, one.digest, null);
    pulls.note(repository("library/none"), one.digest, null);
    const firstMs = env.clock.now();
    assert.deepEqual(await counted(meta), [0, null, null]);
    await env.clock.sleep(untilWrittenMs);
    assert.deepEqual(await counted(meta), [2, firstMs, null]);
    pulls.note(app, two.digest, null);
    const lastMs = env.clock.now();
    stop.abort();
    await running;
    assert.deepEqual(await counted(meta), [3, firstMs, lastMs]);
    value(await deleteManifest(store, { repository: app, digest: one.digest, actor: "x", nowMs }));
    assert.deepEqual(await counted(meta), [3, null, lastMs]);
  }));

test("a pull that is served after the last write is written before its response", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    await pushImage(store, app, one);
    const pulls = createPullCounter(env, { store });
    await runLoops(env, [pulls.loop], AbortSignal.abort());
    pulls.note(app, one.digest, null);
    const pulledMs = env.clock.now();
    await pulls.open();
    assert.deepEqual(await counted(meta), [1, pulledMs, null]);
  }));

test("a pull by tag sets the pull time of that tag until it is moved", () =>
  withMeta({}, async (meta) => {
    const { env, store, read } = meta;
    await pushImage(store, app, one, ["a", "b"]);
    const pullTimes = async () => {
      const of = { digests: [one.digest, two.digest], limit: 10 };
      const tags = await read((reader) => listTimedTags(reader, app, of));
      return tags.flat().map((each) => [each.tag, each.pushedMs, each.pulledMs]);
    };
    const pulls = createPullCounter(env, { store });
    const stop = new AbortController();
    const running = runLoops(env, [pulls.loop], stop.signal);
    pulls.note(app, one.digest, { actor: null, tag: tag("a") });
    const pulledMs = env.clock.now();
    await env.clock.sleep(untilWrittenMs);
    const b = ["b", nowMs, null];
    assert.deepEqual(await pullTimes(), [["a", nowMs, pulledMs], b]);
    // This pull is written after the tag has moved.
    pulls.note(app, one.digest, { actor: null, tag: tag("a") });
    await pushImage(store, app, two, ["a"]);
    stop.abort();
    await running;
    assert.deepEqual(await pullTimes(), [b, ["a", nowMs, null]]);
    await pushImage(store, app, one, ["a"]);
    assert.deepEqual(await pullTimes(), [["a", nowMs, null], b]);
    assert.deepEqual(await read(brokenInvariants), []);
  }));

test("pulls whose count may have been written are not written again", () =>
  withMeta({}, async (meta) => {
    await pushImage(meta.store, app, one);
    const unsure = undeterminedOnce(meta.store, true, async () => {});
    const pulledMs = new Map([[one.digest, 5]]);
    value(await addPulls(unsure, [{ repository: app, count: 4, pulledMs }]));
    assert.deepEqual(await counted(meta), [4, 5, null]);
  }));

test("many repositories are written in pages", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    await pushImage(store, app, one);
    const pulls = createPullCounter(env, { store });
    const stop = new AbortController();
    const running = runLoops(env, [pulls.loop], stop.signal);
    for (let count = 0; count < 2_500; count += 1) {
      pulls.note(repository(`library/r${count}`), one.digest, null);
      pulls.note(app, one.digest, null);
    }
    stop.abort();
    await running;
    assert.equal((await counted(meta))[0], 2_500);
  }));

test("a pull time survives an undetermined commit, and never goes back", () =>
  withMeta({}, async (meta) => {
    await pushImage(meta.store, app, one);
    const at = (ms: number) => [
      { repository: app, count: 0, pulledMs: new Map([[one.digest, ms]]) },
    ];
    value(
      await addPulls(
        undeterminedOnce(meta.store, false, async () => {}),
        at(9),
      ),
    );
    value(await addPulls(meta.store, at(5)));
    assert.deepEqual(await counted(meta), [0, 9, null]);
  }));

test("no pull is dropped if one repository has more than fit in a transaction", () =>
  withMeta({}, async (meta) => {
    await pushImage(meta.store, app, one);
    const pulls = createPullCounter(meta.env, { store: meta.store });
    for (let count = 0; count < 2_500; count += 1) {
      pulls.note(app, computeDigest(Buffer.from(`${count}`)), null);
    }
    pulls.note(app, one.digest, null);
    const pulledMs = meta.env.clock.now();
    await pulls.flush();
    assert.deepEqual(await counted(meta), [2_501, pulledMs, null]);
  }));
