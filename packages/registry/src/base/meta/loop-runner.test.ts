// Tests when the rounds of a loop run, the rule for errors, and the health check of loops.

import assert from "node:assert/strict";
import test from "node:test";
import { AssertionError, IoError } from "@sampan/env";
import { type Store, StoreError } from "@sampan/kv/txn";
import { recomputeLease } from "../../security/scanning/upgrade/lease.store.ts";
import { eventLogStuck } from "../events/events.health.ts";
import { createSequencer } from "../events/sequencer.ts";
import { atOnce, type Loop, type LoopSpec, loop, type Next } from "./loop.ts";
import { LoopRunner } from "./loop-runner.ts";
import { createLoopChecks } from "./loops.health.ts";
import { type MetaWorld, withMeta } from "./testing/meta-world.ts";

const outage = new IoError("unavailable", "cannot reach https://ann:secret@host/");
const throwing = (error: Error) => (): Promise<void> => Promise.reject(error);

function sceneOf(meta: MetaWorld) {
  const { clock } = meta.env;
  const logged: string[] = [];
  const logAt = (level: string) => (text: string) => void logged.push(`${level} ${text}`);
  const log = {
    ...meta.env.log,
    debug: logAt("debug"),
    warn: logAt("warn"),
    error: logAt("error"),
  };
  const env = { ...meta.env, log };
  const runner = new LoopRunner(env);
  const stop = new AbortController();
  const state = { isDown: false };
  const store: Store = {
    snapshot: () => (state.isDown ? Promise.reject(outage) : meta.calm.snapshot()),
    transact: (body) => meta.calm.transact(body),
    outlive: () => meta.calm.outlive(),
    close: () => meta.calm.close(),
  };
  const checks = createLoopChecks({ env, store, runner }, [eventLogStuck]);
  const startMs = clock.monotonic();
  const run = (each: Loop) => runner.run([each], stop.signal);
  return {
    env,
    store,
    state,
    logged,
    stop,
    run,
    seconds: () => Math.round((clock.monotonic() - startMs) / 1_000),
    pass: (seconds: number) => clock.sleep(seconds * 1_000),
    start: (spec: Pick<LoopSpec, "run"> & Partial<LoopSpec>) =>
      run(loop({ name: "work", effects: "none", everyMs: 60_000, ...spec })),
    async findings(): Promise<string> {
      const lines: string[] = [];
      for (const check of checks) {
        for (const { object, message } of await check.run(undefined, stop.signal)) {
          lines.push(`${check.name} ${object}: ${message}`);
        }
      }
      return lines.join("\n");
    },
  };
}

function check(name: string, body: (scene: ReturnType<typeof sceneOf>) => Promise<void>): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      const scene = sceneOf(meta);
      await body(scene).finally(() => scene.stop.abort());
    }),
  );
}

check("rounds follow the delay, the interval and their own choice", async ({ start, seconds }) => {
  const times: number[] = [];
  const nexts: Next[] = [{}, { waitMs: 5_000 }, atOnce, { waitMs: Number.POSITIVE_INFINITY }];
  await start({ delayMs: 10_000, run: async () => nexts[times.push(seconds()) - 1] });
  assert.deepEqual(times, [10, 70, 75, 75]);
});

check("frequent loops wake together, whenever they started", async ({ env, start, pass }) => {
  const times: [number[], number[]] = [[], []];
  for (const own of times) {
    void start({ everyMs: 1_000, run: async () => void own.push(env.clock.monotonic()) });
    await pass(0.3);
  }
  await pass(5);
  assert.deepEqual(times[0].slice(-3), times[1].slice(-3));
});

check("a wake ends the wait, and is not lost in a round", async ({ run, pass, seconds }) => {
  const times: number[] = [];
  const round = () => pass(times.push(seconds()) && 2);
  const work = loop({ name: "work", effects: "none", everyMs: 60_000, run: round });
  void run(work);
  for (const wait of [1, 9]) {
    await pass(wait);
    work.wake();
  }
  await pass(10);
  assert.deepEqual(times, [0, 2, 10]);
});

check("a shutdown waits for the round, ignores its error and calls stop", async (scene) => {
  const steps: string[] = [];
  const running = scene.start({
    start: async () => steps.push("start"),
    async run() {
      await scene.pass(5);
      steps.push("round");
      throw outage;
    },
    stop: async () => steps.push("stop"),
  });
  await scene.pass(1);
  scene.stop.abort();
  await running;
  assert.deepEqual([steps, scene.logged], [["start", "round", "stop"], []]);
});

check("a failure is retried with backoff, and is not logged each time", async (scene) => {
  const times: number[] = [];
  const errors = [outage, outage, outage, new TypeError("a bug"), null, outage];
  await scene.start({
    retry: { firstMs: 1_000, maxMs: 4_000 },
    async run(): Promise<Next> {
      const error = errors[times.push(scene.seconds()) - 1];
      if (error) throw error;
      return error === null ? {} : { waitMs: Number.POSITIVE_INFINITY };
    },
  });
  assert.deepEqual(times, [0, 1, 3, 7, 11, 71, 72]);
  const lines = ["warn", "error", "warn"].map((level) => `${level} work failed; retrying later`);
  assert.deepEqual(scene.logged, lines);
});

check("a failed assertion or a closed store ends a loop, also from a task", async (scene) => {
  for (const error of [new AssertionError("broken"), new StoreError("closed", "closed")]) {
    await assert.rejects(scene.start({ run: throwing(error) }), error);
    const run: LoopSpec["run"] = async (_, fail) => void scene.pass(1).then(() => fail(error));
    await assert.rejects(scene.start({ run }), error);
  }
  assert.equal(scene.seconds(), 2);
});

check(
  "one process at a time runs a loop with a lease, and an idle one takes none",
  async (scene) => {
    let [left, active, activeMax, writes] = [2, 0, 0, 0];
    const transact: Store["transact"] = (body) => {
      writes += 1;
      return scene.store.transact(body);
    };
    const store = { ...scene.store, transact };
    for (const _ of [1, 2]) {
      void scene.start({
        lease: { store, of: recomputeLease, prepare: async () => (left > 0 ? "take" : {}) },
        async run() {
          activeMax = Math.max(activeMax, ++active);
          await scene.pass(100);
          [left, active] = [left - 1, active - 1];
        },
      });
    }
    await scene.pass(400);
    writes = 0;
    await scene.pass(400);
    assert.deepEqual({ left, activeMax, writes }, { left: 0, activeMax: 1, writes: 0 });
  },
);

check("a loop that keeps failing is a finding until it succeeds", async (scene) => {
  let isBroken = false;
  void scene.start({ run: async (_, fail) => (isBroken ? fail(outage) : undefined) });
  void scene.start({ name: "daily", everyMs: 86_400_000, run: throwing(outage) });
  await scene.pass(1);
  isBroken = true;
  await scene.pass(300);
  assert.equal(await scene.findings(), "");
  await scene.pass(60);
  assert.equal(
    await scene.findings(),
    "loop-failing work: The background loop fails: cannot reach https://host/. " +
      "It last succeeded 6 minutes ago.",
  );
  isBroken = false;
  await scene.pass(60);
  assert.equal(await scene.findings(), "");
});

check("a stalled loop and a round that does not end are findings", async (scene) => {
  const run = (signal: AbortSignal) => scene.env.clock.sleep(86_400_000, signal);
  void scene.start({ name: "stalled", run: async () => ({ isStalled: true }) });
  void scene.start({ name: "hung", run });
  void scene.start({ name: "long", roundMsMax: Number.POSITIVE_INFINITY, run });
  await scene.pass(3_500);
  assert.match(
    await scene.findings(),
    /^loop-failing stalled: .* not succeeded since it started.$/,
  );
  await scene.pass(200);
  assert.match(await scene.findings(), /\nloop-failing hung: .* in one round for .*$/);
  assert.deepEqual(scene.logged, []);
});

check("a loop can raise a finding of its own", async ({ env, store, run, pass, findings }) => {
  const failing = { ...store, snapshot: () => Promise.reject(outage) };
  void run(createSequencer(env, { store: failing }, { owner: "a" }));
  await pass(340);
  assert.match(await findings(), /^event-log-stuck event log: New events .*$/);
});

check("an outage of the store is not blamed on the loops", async (scene) => {
  void scene.start({ run: throwing(outage) });
  scene.state.isDown = true;
  await scene.pass(400);
  await assert.rejects(scene.findings(), outage);
  scene.state.isDown = false;
  assert.equal(await scene.findings(), "");
  await scene.pass(361);
  assert.match(await scene.findings(), /^loop-failing work/);
});
