import { deepEqual, equal, match } from "node:assert/strict";
import test from "node:test";
import { createHealthMonitor } from "@sampan/env/health";
import { createEventConsumers, type EventConsumer } from "../../base/events/consumer.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { stopTasks } from "../../base/jobs/executions.ts";
import type { JobKind } from "../../base/jobs/job-kind.ts";
import { schedulerQueue, setPaused } from "../../base/jobs/queues.ts";
import { setSchedule } from "../../base/jobs/schedules.ts";
import { type JobWorld, testVendor, withJobs } from "../../base/jobs/testing/job-world.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { createJobChecks } from "./feature.ts";

const kind: JobKind = {
  name: testVendor.type,
  effects: "none",
  runsMax: 1,
  triesMax: 1,
  kept: 10,
  async run({ env }, { steps = [], error }, signal) {
    for (const seconds of steps as number[]) {
      signal.throwIfAborted();
      await env.clock.sleep(seconds * 1_000, signal);
    }
    if (error) throw new Error(String(error));
  },
};

/** Returns a function that lets time pass, and returns the findings of the matching checks. */
function watch(world: JobWorld, names: RegExp, consumers: EventConsumer[] = []) {
  const checks = createJobChecks(world.env, world.store, [
    { routes: [], jobKinds: [kind], consumers },
  ]);
  const monitor = createHealthMonitor(
    world.env.clock,
    checks.filter(({ name }) => names.test(name)),
  );
  return async (seconds: number) => {
    await monitor.refresh("all");
    await world.pass(seconds);
    await monitor.refresh("all");
    return monitor
      .findings()
      .map(({ check, object, message }) => `${check} ${object}: ${message}`)
      .join("\n");
  };
}

test("a queue that no worker serves and a hung job are findings, but a long job is none", () =>
  withJobs({}, async (world) => {
    const after = watch(world, /^job/);
    await world.ask({ steps: [160, 160, 9_999] });
    await world.ask({});
    equal(await after(290), "");
    match(await after(20), /^job-queue-stuck TEST: .*$/);
    world.start("a", { kind });
    equal(await after(315), "");
    match(await after(315), /^job-hung TEST 1: .*$/);
    await stopTasks(world.store, [1], world.by());
    equal(await after(5), "");
  }));

test("paused queues with work and a failed schedule are findings", () =>
  withJobs({}, async (world) => {
    const after = watch(world, /^(job|schedule)/);
    const pause = async (paused: boolean) => {
      for (const name of [kind.name, schedulerQueue])
        await setPaused(world.store, name, { ...world.by(), paused });
    };
    await pause(true);
    equal(await after(600), "");
    const job = {
      vendor: testVendor,
      kind: kind.name,
      parameters: { error: "http://a:b@host/?key=c is down" },
    };
    await setSchedule(world.store, { ...world.by(), ...job, type: "Daily", cron: "0 0 12 * * *" });
    await world.ask({});
    deepEqual((await after(90_000)).match(/^[^:]+/gm), [
      "job-queue-paused SCHEDULER",
      "job-queue-paused TEST",
    ]);
    await pause(false);
    world.start("a", { kind });
    equal(await after(5), "schedule-failed TEST: The last run failed: http://host/ is down.");
    await world.ask({}, { attributes: { dry_run: true } });
    match(await after(5), /^schedule-failed/);
    await world.ask({});
    equal(await after(5), "");
  }));

test("events that are not handled are findings", () =>
  withJobs({}, async (world) => {
    const { env, store } = world;
    let isBroken = true;
    const consumers = [
      { name: "mail", wants: () => true, handle: async () => equal(isBroken, false) },
    ];
    const after = watch(world, /^event/, consumers);
    const stop = new AbortController();
    const loop = createEventConsumers(env, { store, consumers });
    await loop.register(stop.signal);
    const running = [loop.loop, createSequencer(env, { store }, { owner: "a" })].map((each) =>
      runLoops(env, [each], stop.signal),
    );
    equal(await after(5), "");
    match(await after(301), /^event-consumer-stuck mail: .*$/);
    isBroken = false;
    equal(await after(40), "");
    stop.abort();
    await Promise.all(running);
  }));
