// The request queue on a simulated process in which requests cost CPU time.

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { RequestQueue, type Work } from "./request-queue.ts";

function createScene() {
  const world = createSimulatedWorld(1);
  const node = world.process("node");
  const { clock } = world.env;
  let busyUntilMs = 0;
  const monotonic = () => Math.max(clock.monotonic(), busyUntilMs);
  const { now, sleep, timer } = node.env.clock;
  const queue = new RequestQueue({ ...node.env, clock: { monotonic, now, sleep, timer } });
  /** Blocks the process's event loop. */
  const spend = (ms: number) => {
    busyUntilMs = monotonic() + ms;
    node.pause(busyUntilMs - clock.monotonic());
    return "served";
  };
  const defaults: Work<string> = {
    stage: "new",
    group: null,
    bytes: 0,
    timeoutMs: 0,
    call: new AbortController(),
    run: () => spend(4),
    refuse: (refusal) => refusal,
  };
  const submit = (work: Partial<Work<string>> = {}) => queue.submit({ ...defaults, ...work });
  const burst = (length: number, work: Partial<Work<string>> = {}) =>
    Promise.all(Array.from({ length }, () => submit(work)));
  const taking = (ms: number) => () => clock.sleep(ms).then(() => "served");
  return { world, node, clock, queue, spend, submit, burst, taking };
}

function queueTest(name: string, body: (scene: ReturnType<typeof createScene>) => Promise<void>) {
  test(`request queue: ${name}`, () => {
    const scene = createScene();
    return scene.world.drive(body(scene));
  });
}

const largest = { bytes: 8 * 2 ** 20 };
const kinds = (replies: readonly string[]) => [...new Set(replies)].sort();

queueTest("other events run in the middle of a burst", async ({ burst, clock, node, submit }) => {
  equal(submit(), "served");
  const replies = burst(400);
  await node.env.clock.sleep(100);
  ok(clock.monotonic() < 150);
  deepEqual(kinds(await replies), ["served"]);
});

queueTest("five times the capacity is served at the full rate, and promptly", async (scene) => {
  const { clock, node, queue, submit } = scene;
  let prompt = 0;
  let refused = 0;
  const request = async () => {
    const startMs = clock.monotonic();
    if ((await submit()) === "wait") refused += 1;
    else if (clock.monotonic() - startMs < 1_100) prompt += 1;
  };
  for (; clock.monotonic() < 6_000; await clock.sleep(4)) {
    for (let count = 0; count < 5; count++) void request();
  }
  ok(prompt > 1_450, `${prompt} of 1,500`);
  ok(queue.meter.isOverloaded);
  await clock.sleep(4_100);
  equal(submit(), "served");
  equal(node.metrics.value("sampan_kv_refused_requests_total", { reason: "wait" }), refused);
  await clock.sleep(10_000);
  ok(!queue.meter.isOverloaded);
});

queueTest(
  "commits go before new work, however long they wait",
  async ({ burst, spend, submit }) => {
    submit({ run: () => spend(20) });
    const [fresh, commits] = await Promise.all([burst(10), burst(1_200, { stage: "finishing" })]);
    deepEqual([kinds(fresh), kinds(commits)], [["wait"], ["served"]]);
  },
);

queueTest("after a pause, only expired and cancelled requests are dropped", async (scene) => {
  const { burst, node, queue, submit } = scene;
  const call = new AbortController();
  const patient = burst(100);
  const others = [{ timeoutMs: 5_000 }, { call }, { call, stage: "finishing" } as const].map(
    submit,
  );
  call.abort();
  node.pause(30_000);
  deepEqual(kinds(await patient), ["served"]);
  deepEqual(await Promise.all(others), ["expired", "cancelled", "served"]);
  ok(!queue.meter.isOverloaded);
});

queueTest("a stuck group holds up no other work", async ({ burst, submit, taking }) => {
  const stuck = burst(1_000, { group: 1, run: taking(60_000) });
  deepEqual([submit({ group: 2 }), submit()], ["served", "served"]);
  equal((await stuck).filter((reply) => reply === "served").length, 256);
});

queueTest("a distant quorum gets more writes in flight", async ({ burst, taking }) => {
  deepEqual(kinds(await burst(8_000, { group: 1, run: taking(100) })), ["served"]);
});

queueTest("the memory limit spares commits and reads, and failures free memory", async (scene) => {
  const { clock, submit } = scene;
  const run = () => clock.sleep(100).then(() => Promise.reject(new Error("failed")));
  const writes = Array.from({ length: 32 }, (_, at) => submit({ ...largest, group: at + 1, run }));
  const replies = (["new", "continuing", "finishing"] as const).map((stage) =>
    submit({ stage, group: 99 }),
  );
  deepEqual(replies, ["memory", "memory", "served"]);
  equal(submit(), "served");
  await Promise.allSettled(writes);
  equal(submit({ group: 1 }), "served");
});

const memoryUsers: Record<string, Partial<Work<string>>> = {
  "a group's writes": { group: 1 },
  "a group's pessimistic prewrites": { group: 1, stage: "continuing" },
  "lock waiters": { mayWaitForLock: true },
  reads: {},
};

for (const [name, stuck] of Object.entries(memoryUsers)) {
  queueTest(`${name} leave memory for other work`, async ({ burst, submit, taking }) => {
    const replies = burst(40, { ...stuck, ...largest, run: taking(1_000) });
    const others = Object.values(memoryUsers).filter((work) => work !== stuck);
    for (const work of [...others, { group: 2 }]) equal(await submit(work), "served");
    equal((await replies).indexOf("memory"), 16);
  });
}

queueTest("after a stall, a fixed number of callers are all served", async (scene) => {
  const { clock, queue, submit, taking } = scene;
  const run = () => taking(clock.monotonic() === 0 ? 1_500 : 450 + (++started % 100))();
  let started = 0;
  const caller = async () => {
    while (clock.monotonic() < 5_000) await submit({ group: 1, run });
  };
  await Promise.all(Array.from({ length: 512 }, caller));
  ok(!queue.meter.isOverloaded);
});

queueTest(
  "bundles of a full stream hold their memory until they expire",
  async ({ clock, queue }) => {
    const results: string[] = [];
    const refuse = (refusal: string) => results.push(refusal);
    for (const pauseMs of [...Array(11).fill(20), 5_000, 5_000]) {
      queue.submitBundle({ ...largest, group: 1, count: 1, open: () => 1, refuse });
      await clock.sleep(pauseMs);
    }
    deepEqual(results, ["memory", ...Array(12).fill("expired")]);
  },
);

queueTest("bundles leave memory for their own requests", async ({ clock, queue, submit }) => {
  const results: unknown[] = [];
  const open = () => {
    results.push(submit({ group: 1 }));
    return 0;
  };
  const refuse = (refusal: string) => results.push(refusal);
  for (let at = 0; at < 12; at++)
    queue.submitBundle({ ...largest, group: 1, count: 1, open, refuse });
  await clock.sleep(1_000);
  deepEqual(results, ["memory", ...Array(11).fill("served")]);
});

queueTest(
  "a flood with commits on a starved CPU is served in batches that end promptly",
  async (scene) => {
    const { clock, node, spend, submit } = scene;
    // A write ends two turns later, and each turn costs 2 ms for each write in flight.
    let steps: (() => void)[] = [];
    const step = () => new Promise<void>((resolve) => steps.push(resolve));
    const run = () =>
      step()
        .then(step)
        .then(() => "served");
    const latencies: number[] = [];
    for (let offered = 0; clock.monotonic() < 20_000; await node.env.clock.sleep(11)) {
      const startMs = clock.monotonic();
      for (; offered < startMs * 1.25; offered += 1) {
        void Promise.resolve(submit({ group: 1, run })).then((reply) => {
          if (reply === "served" && startMs > 10_000) latencies.push(clock.monotonic() - startMs);
        });
      }
      void submit({ stage: "finishing", run: () => "served" });
      const due = steps;
      steps = [];
      spend(2 * due.length);
      for (const resolve of due) resolve();
    }
    const prompt = latencies.filter((ms) => ms < 1_000).length;
    ok(prompt > 2_000, `${prompt} of 2,500`);
  },
);

queueTest("streams pause between reads while requests wait", async ({ queue, spend, submit }) => {
  submit();
  equal(queue.pauseReading(), null);
  spend(300);
  void submit();
  ok(queue.pauseReading() !== null);
});
