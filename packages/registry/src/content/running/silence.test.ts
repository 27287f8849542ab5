import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { type Env, trustedTime } from "@sampan/env";
import { runRound } from "../../base/meta/loop-runner.ts";
import { digestOf, type MetaWorld, withMeta } from "../../base/meta/testing/meta-world.ts";
import { createHeartbeat } from "./listening.job.ts";
import { catchUpMs, isCatchingUp, listening } from "./listening.store.ts";
import { silenceChecks } from "./silence.health.ts";
import { dropSilentNodes } from "./silence.job.ts";
import { dropSilentNode, timedNodes } from "./silence.store.ts";
import { releaseStopped, stoppedKeptMs } from "./stopped.store.ts";
import { runningTotals, stoppedImages } from "./tables.store.ts";
import { runOn } from "./testing/nodes.ts";

const dayMs = 24 * 3_600_000;
const image = { digest: digestOf("image") };
const { signal } = new AbortController();

/** A registry whose clocks the test moves. The store's own clock stays, so it sees no interruption. */
async function openHost({ env: base, store, read }: MetaWorld) {
  let [passedMs, leapMs] = [1_000 * dayMs, 0];
  const now = () => base.clock.now() + passedMs + leapMs;
  const monotonic = () => base.clock.monotonic() + passedMs;
  const env: Env = { ...base, clock: { ...base.clock, now, monotonic } };
  trustedTime(env.clock).requireConfirmation();
  let heartbeat = createHeartbeat(env, store);
  const beat = () => runRound(env, heartbeat, signal);
  await beat();
  await runOn({ env, store }, "worker", [image]);
  await runOn({ env, store }, "empty", []);
  await beat();
  return {
    env,
    store,
    async pass(ms: number) {
      passedMs += ms;
      await beat();
    },
    async restart(downMs: number) {
      passedMs += downMs;
      heartbeat = createHeartbeat(env, store);
      await beat();
    },
    startAnother: () => runRound(env, createHeartbeat(env, store), signal),
    async isStopped() {
      await releaseStopped(env.clock, store, signal);
      return read((reader) => stoppedImages.has(reader, image.digest));
    },
    leap(ms: number) {
      trustedTime(env.clock).history();
      leapMs += ms;
      trustedTime(env.clock).history();
    },
    async isProtected() {
      await dropSilentNodes(env, store, signal);
      return read((reader) => runningTotals.has(reader, image.digest));
    },
    async findings() {
      const found = await Promise.all(
        silenceChecks.map((each) => each.run({ env, store }, signal)),
      );
      return found
        .flat()
        .map(({ message }) => message)
        .join("\n");
    },
  };
}

test("a silent node is protected for seven days, and its findings end by themselves", () =>
  withMeta({}, async (meta) => {
    const host = await openHost(meta);
    equal(await host.findings(), "");
    await host.pass(7 * dayMs - 3_600_000);
    equal(await host.isProtected(), true);
    match(await host.findings(), /^No report has come from 1 node for/);
    await host.pass(2 * 3_600_000);
    equal(await host.isProtected(), false);
    match(await host.findings(), /^After 7 days .* dropped 1 node\./);
    await host.pass(3 * dayMs + 3_600_000);
    await host.isProtected();
    equal(await host.findings(), "");
  }));

test("the finding of a dropped node ends when it returns", () =>
  withMeta({}, async (meta) => {
    const host = await openHost(meta);
    await host.pass(8 * dayMs);
    equal(await host.isProtected(), false);
    await runOn(host, "worker", [image]);
    deepEqual([await host.isProtected(), await host.findings()], [true, ""]);
  }));

test("neither the registry's downtime nor a leap of its clock counts as silence", () =>
  withMeta({}, async (meta) => {
    const host = await openHost(meta);
    await host.restart(30 * dayMs);
    deepEqual([await host.isProtected(), await host.findings()], [true, ""]);
    await host.pass(4 * dayMs);
    host.leap(365 * dayMs);
    equal(await host.isProtected(), true);
    await host.pass(2 * dayMs);
    equal(await host.isProtected(), true);
    await host.pass(2 * dayMs);
    equal(await host.isProtected(), false);
  }));

test("a node that reports while it is being dropped stays", () =>
  withMeta({}, async (meta) => {
    const host = await openHost(meta);
    await host.pass(8 * dayMs);
    const nodes = await Array.fromAsync(timedNodes(host.env.clock, host.store));
    await runOn(host, "worker", [image]);
    for (const node of nodes) await dropSilentNode(host.store, node, host.env.clock.now());
    equal(await host.isProtected(), true);
  }));

test("a quick restart and a damaged heartbeat each begin a catch-up that ends", () =>
  withMeta({}, async (meta) => {
    const host = await openHost(meta);
    const damage = async () => {
      await meta.calm.transact(async (at) => at.put(listening.key(null), Buffer.from("\x01{")));
      await host.pass(0);
    };
    for (const begin of [() => host.restart(1_000), damage]) {
      equal(await meta.read(isCatchingUp), false);
      await begin();
      await host.pass(catchUpMs / 2);
      equal(await meta.read(isCatchingUp), true);
      await host.pass(catchUpMs / 2);
    }
    equal(await meta.read(isCatchingUp), false);
  }));

test("a stopped image stays protected for an hour in which a registry ran", () =>
  withMeta({}, async (meta) => {
    const host = await openHost(meta);
    await runOn(host, "worker", []);
    await host.restart(dayMs);
    await host.pass(stoppedKeptMs - 60_000);
    equal(await host.isStopped(), true);
    await host.pass(120_000);
    equal(await host.isStopped(), false);
  }));

test("a dead node is dropped on time by a registry that restarts every hour", () =>
  withMeta({}, async (meta) => {
    const host = await openHost(meta);
    for (let hour = 1; hour <= 7 * 24 + 1; hour += 1) {
      await host.pass(3_600_000);
      await host.restart(600_000);
      if (hour === 7 * 24 - 1) equal(await host.isProtected(), true);
    }
    equal(await host.isProtected(), false);
  }));

test("a registry that keeps crashing beside a healthy one is no outage", () =>
  withMeta({}, async (meta) => {
    const host = await openHost(meta);
    await host.startAnother();
    for (let round = 0; round < 3; round += 1) {
      await host.pass(0);
      await host.startAnother();
      const record = await meta.read((reader) => listening.get(reader, null));
      deepEqual([record?.catchUp, record?.outages], [null, []]);
    }
  }));
