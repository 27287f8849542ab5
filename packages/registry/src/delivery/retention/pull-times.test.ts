// Retention deletes nothing on the basis of pull times that may have been lost.

import assert from "node:assert/strict";
import test from "node:test";
import { IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { runLoops } from "../../base/meta/loop-runner.ts";
import {
  type MetaWorld,
  overlapped,
  repository,
  testImage,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { readPullLoss } from "../../content/pulls/counters.store.ts";
import { createPullCounter, type PullCounter } from "../../content/pulls/pulls.job.ts";
import { earlierLosses, pullCounters } from "../../content/pulls/tables.store.ts";
import { isBackedUp } from "../../recovery/backup/backed-up.store.ts";
import { dayMs, exists, pushAt, ruleOf, runPolicy, setPolicy } from "./testing/retention-world.ts";

const app = repository("library/app");
const names = ["live", "once", "never"];
const pulledLast = ruleOf("latestPulledN", 1);

function counterOf({ env, store }: MetaWorld, instance = "a", timesMax = 100): PullCounter {
  return createPullCounter(env, { store }, { instance, timesMax });
}

/** Runs the counter. The result stops it cleanly. */
function running({ env }: MetaWorld, counter: PullCounter): () => Promise<void> {
  const stop = new AbortController();
  const done = runLoops(env, [counter.loop], stop.signal);
  return () => {
    stop.abort();
    return done;
  };
}

function push({ env, calm }: MetaWorld, name: string): Promise<void> {
  return pushAt(calm, testImage(name), { repository: app, tags: [name], nowMs: env.clock.now() });
}

async function pull({ env }: MetaWorld, counter: PullCounter, name: string): Promise<void> {
  await env.clock.sleep(10);
  counter.note(app, testImage(name).digest, null);
  await counter.open();
}

/** Pushes the images, writes a pull of `once`, and leaves a later pull of `live` in memory. */
async function pullBoth(meta: MetaWorld, counter: PullCounter): Promise<void> {
  await counter.open();
  for (const name of names) await push(meta, name);
  await pull(meta, counter, "once");
  await counter.flush();
  await pull(meta, counter, "live");
}

/** Runs the policy in the counter's process. Returns the images that remain. */
async function retain({ env, calm }: MetaWorld, counter: PullCounter): Promise<string[]> {
  const startMs = env.clock.monotonic();
  const flushPulls = async () => {
    await counter.awaitReports(new AbortController().signal);
    await counter.flushAll(startMs);
  };
  await runPolicy(env, { store: calm, flushPulls });
  const found = await Promise.all(names.map((name) => exists(calm, app, testImage(name))));
  return names.filter((_, index) => found[index]);
}

/** Each loses the pull of `live`, and returns the counter of the process that then runs retention. */
const losses: Record<string, (meta: MetaWorld) => Promise<PullCounter>> = {
  async "did not stop cleanly, or was restored"(meta) {
    await pullBoth(meta, counterOf(meta));
    return counterOf(meta);
  },
  async "registry a/2 does not respond"(meta) {
    await pullBoth(meta, counterOf(meta, "a/2"));
    return counterOf(meta);
  },
  async "too many pulls"(meta) {
    const counter = counterOf(meta, "a", 1);
    await pullBoth(meta, counter);
    await counter.flush();
    for (const name of ["once", "live"]) counter.note(app, testImage(name).digest, null);
    return counter;
  },
  async "the previous release"(meta) {
    for (const name of names) await push(meta, name);
    return counterOf(meta);
  },
  async "the store lost its writes"(meta) {
    const counter = counterOf(meta);
    await pullBoth(meta, counter);
    const earlier = await meta.read((reader) => reader.get(pullCounters.key("a")));
    assert.ok(earlier !== null);
    await counter.flush();
    await meta.calm.transact(async (transaction) =>
      transaction.put(pullCounters.key("a"), earlier),
    );
    return counter;
  },
};

for (const [reason, lose] of Object.entries(losses)) {
  test(`after the loss "${reason}", a rule deletes again once a later pull decides it`, () =>
    withMeta({}, async (meta) => {
      await setPolicy(meta, [pulledLast]);
      const counter = await lose(meta);
      assert.deepEqual(await retain(meta, counter), names);
      assert.match((await meta.read(readPullLoss))?.reason ?? "", new RegExp(reason));
      await pull(meta, counter, "live");
      assert.deepEqual(await retain(meta, counter), ["live"]);
    }));
}

const endings = [
  ["nDaysSinceLastPull", 7, 7, []],
  ["latestPulledN", 1, 30, ["once"]],
  ["latestActiveK", 1, 30, ["once"]],
] as const;
for (const [template, amount, days, left] of endings) {
  test(`a loss stops affecting ${template} after ${days} days`, () =>
    withMeta({}, async (meta) => {
      await setPolicy(meta, [ruleOf(template, amount)]);
      await pullBoth(meta, counterOf(meta));
      const counter = counterOf(meta);
      await counter.open();
      await meta.env.clock.sleep(days * dayMs - 60_000);
      assert.deepEqual(await retain(meta, counter), names);
      await meta.env.clock.sleep(120_000);
      assert.deepEqual(await retain(meta, counter), left);
    }));
}

for (const [what, rule, left] of [
  ["a rule of push times", ruleOf("latestPushedK", 1), []],
  ["an artifact that was pushed later", ruleOf("nDaysSinceLastPull", 7), names],
] as const) {
  test(`a loss does not affect ${what}`, () =>
    withMeta({}, async (meta) => {
      await setPolicy(meta, [rule]);
      await pullBoth(meta, counterOf(meta));
      const counter = counterOf(meta);
      await counter.open();
      await push(meta, "later");
      assert.deepEqual(await retain(meta, counter), left);
      assert.equal(await exists(meta.calm, app, testImage("later")), left.length === 0);
    }));
}

test("a clean restart loses nothing", () =>
  withMeta({}, async (meta) => {
    await setPolicy(meta, [pulledLast]);
    const counter = counterOf(meta);
    await pullBoth(meta, counter);
    await running(meta, counter)();
    assert.deepEqual(await retain(meta, counterOf(meta)), ["live"]);
  }));

test("a run waits for the pulls that another process has in memory", () =>
  withMeta({}, async (meta) => {
    await setPolicy(meta, [pulledLast]);
    const worker = counterOf(meta, "a/2");
    const stop = running(meta, worker);
    await pullBoth(meta, worker);
    assert.deepEqual(await retain(meta, counterOf(meta)), ["live"]);
    await stop();
  }));

test("while pulls cannot be written, a run fails, and they are written later", () =>
  withMeta({}, async (meta) => {
    await setPolicy(meta, [pulledLast]);
    let isFull = false;
    const transact: Store["transact"] = (body) =>
      isFull ? Promise.reject(new IoError("full", "the disk is full")) : meta.store.transact(body);
    const store = { ...overlapped(meta.store, async () => {}), transact };
    const counter = counterOf({ ...meta, store });
    await pullBoth(meta, counter);
    isFull = true;
    await counter.flush();
    await assert.rejects(retain(meta, counter), /1 of 1 tasks failed/);
    isFull = false;
    assert.deepEqual(await retain(meta, counter), ["live"]);
  }));

/** Each returns a running counter whose registry has just become available, and its `stop`. */
const outages: Record<string, (meta: MetaWorld) => Promise<[PullCounter, () => Promise<void>]>> = {
  async "a restart"(meta) {
    const before = counterOf(meta);
    await pullBoth(meta, before);
    await running(meta, before)();
    const counter = counterOf(meta);
    return [counter, running(meta, counter)];
  },
  async "an outage of the store"(meta) {
    let isDown = false;
    const snapshot: Store["snapshot"] = (...given) =>
      isDown ? Promise.reject(new IoError("unreachable", "down")) : meta.store.snapshot(...given);
    const store = { ...overlapped(meta.store, async () => {}), snapshot };
    const counter = counterOf({ ...meta, store });
    const stop = running(meta, counter);
    await pullBoth(meta, counter);
    isDown = true;
    await meta.env.clock.sleep(60_000);
    isDown = false;
    return [counter, stop];
  },
};

for (const [outage, recover] of Object.entries(outages)) {
  test(`after ${outage}, a run waits for the reports that caches retry`, () =>
    withMeta({}, async (meta) => {
      await setPolicy(meta, [pulledLast]);
      const [counter, stop] = await recover(meta);
      const report = { actor: null, tag: null, agoMs: 10_000 };
      meta.env.clock.timer(11_000, () => counter.note(app, testImage("once").digest, report));
      assert.deepEqual(await retain(meta, counter), ["once"]);
      await stop();
    }));
}

test("a new registry has no reports to wait for", () =>
  withMeta({}, async (meta) => {
    await assert.doesNotReject(counterOf(meta).awaitReports(AbortSignal.abort()));
  }));

test("a buffer that fills up is written, so nothing is lost", () =>
  withMeta({}, async (meta) => {
    await setPolicy(meta, [pulledLast]);
    const counter = counterOf(meta, "a", 2);
    await pullBoth(meta, counter);
    for (const name of names) await pull(meta, counter, name);
    assert.deepEqual(await retain(meta, counter), ["never"]);
  }));

for (const [last, left] of [
  ["crash", ["live"]],
  ["restore", names],
] as const) {
  test(`after frequent crashes, a pull just before a ${last} leaves ${left.join(", ")}`, () =>
    withMeta({}, async (meta) => {
      await setPolicy(meta, [ruleOf("nDaysSinceLastPull", 7)]);
      const pushedMs = meta.env.clock.now();
      let counter = counterOf(meta);
      await pullBoth(meta, counter);
      for (let crashes = 0; crashes < 400; crashes += 1) {
        await meta.env.clock.sleep(dayMs / 24);
        counter = counterOf(meta);
        await counter.open();
      }
      counter.note(app, testImage("live").digest, { actor: null, tag: null, pushedMs });
      await counter.open();
      const key = earlierLosses.key(null);
      if (last === "restore" && !isBackedUp({ key, value: new Uint8Array() }))
        await meta.calm.transact(async (transaction) => transaction.delete(key));
      assert.deepEqual(await retain(meta, counterOf(meta)), left);
    }));
}

for (const rule of [ruleOf("nDaysSinceLastPull", 7), pulledLast]) {
  for (const ending of ["reports again", "is gone for good"]) {
    test(`${rule.template} keeps what a silent cache may serve until it ${ending}`, () =>
      withMeta({}, async (meta) => {
        await setPolicy(meta, [rule]);
        const counter = counterOf(meta);
        await pullBoth(meta, counter);
        const by = { actor: null, tag: null, agoMs: 0, cache: "192.0.2.1" };
        const retainAfter = async (days: number) => {
          await meta.env.clock.sleep(days * dayMs);
          counter.note(app, testImage("once").digest, { ...by, cache: "192.0.2.2" });
          return retain(meta, counter);
        };
        counter.note(app, testImage("live").digest, by);
        assert.deepEqual(await retainAfter(20), ["live", "once"]);
        const isBack = ending === "reports again";
        if (isBack) counter.note(repository("library/other"), testImage("other").digest, by);
        assert.deepEqual(await retainAfter(isBack ? 0 : 18), ["once"]);
      }));
  }
}

for (const ending of ["is back", "is gone for good", "is gone among 1,100 others"]) {
  test(`retention keeps what a live supernode's lost agent may serve until it ${ending}`, () =>
    withMeta({}, async (meta) => {
      const { clock } = meta.env;
      await setPolicy(meta, [ruleOf("nDaysSinceLastPull", 7)]);
      const counter = createPullCounter(meta.env, meta);
      await pullBoth(meta, counter);
      const by = { actor: null, tag: null, agoMs: 0, cache: "192.0.2.1" };
      counter.note(app, testImage("live").digest, by);
      const lost = [clock.now()];
      const retainAfter = async (days: number, lostMs: number[]) => {
        await clock.sleep(days * dayMs);
        const { digest } = testImage("once");
        counter.note(app, digest, { ...by, lostMs });
        for (let other = 0; ending.endsWith("others") && other < 1_100; other += 1)
          counter.note(app, digest, { ...by, cache: `${other}`, lostMs: [clock.now() - other] });
        return retain(meta, counter);
      };
      assert.deepEqual(await retainAfter(20, lost), ["live", "once"]);
      const left = ending === "is back" ? retainAfter(0, []) : retainAfter(18, lost);
      assert.deepEqual(await left, ["once"]);
    }));
}

for (const rule of [ruleOf("nDaysSinceLastPull", 2), pulledLast]) {
  for (const state of ["is cut off", "has restarted without the login"]) {
    test(`${rule.template} keeps an idle image that a node can serve if it ${state}`, () =>
      withMeta({}, async (meta) => {
        const { clock } = meta.env;
        await setPolicy(meta, [rule]);
        const counter = counterOf(meta);
        await pullBoth(meta, counter);
        const by = { actor: null, tag: null, agoMs: 0, cache: "192.0.2.1" };
        const pullElsewhere = (lostMs: number[]) =>
          counter.note(repository("library/other"), testImage("other").digest, { ...by, lostMs });
        counter.note(app, testImage("once").digest, by);
        await clock.sleep(2 * dayMs);
        counter.note(app, testImage("live").digest, by);
        // When the outage begins, the node's record of `once` has expired, but not that of `live`.
        await clock.sleep(6 * dayMs);
        pullElsewhere([]);
        const outageMs = clock.now();
        await clock.sleep(dayMs);
        if (state !== "is cut off") pullElsewhere([outageMs]);
        await push(meta, "newest");
        await pull(meta, counter, "newest");
        assert.deepEqual(await retain(meta, counter), ["live"]);
        pullElsewhere([]);
        assert.deepEqual(await retain(meta, counter), []);
      }));
  }
}

test("a period does not run out between two reports of a cache", () =>
  withMeta({}, async (meta) => {
    const { clock } = meta.env;
    await setPolicy(meta, [ruleOf("nDaysSinceLastPull", 1)]);
    const counter = counterOf(meta);
    await pullBoth(meta, counter);
    const by = { actor: null, tag: null, agoMs: 0, cache: "192.0.2.1" };
    const report = () => counter.note(repository("library/other"), testImage("other").digest, by);
    await clock.sleep(dayMs / 2);
    counter.note(app, testImage("live").digest, by);
    await clock.sleep(dayMs - 5 * 60_000);
    report();
    await clock.sleep(10 * 60_000);
    assert.deepEqual(await retain(meta, counter), ["live"]);
    report();
    assert.deepEqual(await retain(meta, counter), []);
  }));
