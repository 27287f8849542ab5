import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "../simulated/index.ts";
import {
  Channel,
  forEachConcurrently,
  Mutex,
  onTicks,
  RateLimiter,
  runPeriodically,
  Semaphore,
  SingleFlight,
} from "./index.ts";

function simulated() {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const start = clock.monotonic();
  return { world, clock, elapsed: () => Math.round(clock.monotonic() - start) };
}

test("a mutex runs tasks one at a time, and a failure does not stop the next", async () => {
  const { world, clock, elapsed } = simulated();
  const mutex = new Mutex();
  const failing = mutex.run(async () => {
    await clock.sleep(100);
    throw new Error("first");
  });
  const next = mutex.run(async () => elapsed());
  const [, startedAt] = await world.drive(Promise.all([assert.rejects(failing, /first/), next]));
  assert.equal(startedAt, 100);
});

test("a semaphore starts tasks in order, and one above its capacity alone", async () => {
  const { world, clock, elapsed } = simulated();
  const semaphore = new Semaphore(3);
  const tasks = [2, 1, 5, 1, 2].map((weight) =>
    semaphore.run(weight, async () => {
      const startedAt = elapsed();
      await clock.sleep(100);
      return startedAt;
    }),
  );
  assert.equal(semaphore.waiting, 3);
  assert.deepEqual(await world.drive(Promise.all(tasks)), [0, 0, 100, 200, 200]);
});

test("a semaphore is released when a task fails, and only once", async () => {
  const semaphore = new Semaphore(1);
  await assert.rejects(
    semaphore.run(1, () => Promise.reject(new Error("failed"))),
    /failed/,
  );
  assert.throws(() => semaphore.release(), /released more often/);
});

async function drain(channel: Channel<number>) {
  const items = [];
  for await (const item of channel) items.push(item);
  return items;
}

test("a channel delivers what was pushed before its end, unless it ends with an error", async () => {
  const channel = new Channel<number>();
  const items = drain(channel);
  channel.push(1);
  channel.push(2);
  channel.end();
  channel.end(new Error("too late"));
  assert.deepEqual(await items, [1, 2]);

  const broken = new Channel<number>();
  broken.push(1);
  broken.end(new Error("reset"));
  await assert.rejects(drain(broken), /reset/);
});

test("a periodic task pauses between runs and stops as soon as it is aborted", async () => {
  const { world, clock, elapsed } = simulated();
  const stop = new AbortController();
  const starts: number[] = [];
  const run = async () => {
    starts.push(elapsed());
    await clock.sleep(10);
  };
  clock.timer(300, () => stop.abort());
  await world.drive(runPeriodically(clock, { delayMs: 50, intervalMs: 100, run }, stop.signal));
  assert.deepEqual(starts, [50, 160, 270]);
  assert.equal(elapsed(), 300);
});

test("waits on ticks end together and never late, and a cancelled one leaves the others", async () => {
  const { world, clock } = simulated();
  await world.drive(clock.sleep(5_000 - (clock.monotonic() % 5_000) + 100));
  const tickMs = clock.monotonic() - 100;
  const wait = async (afterMs: number, ms: number) => {
    await clock.sleep(afterMs);
    onTicks(clock).timer(ms, assert.fail).cancel();
    await onTicks(clock).sleep(ms);
    return Math.floor((clock.monotonic() - tickMs) / 10 + 0.5) * 10;
  };
  const waits = [wait(0, 1_000), wait(300, 1_000), wait(700, 250), wait(0, 2_500), wait(0, 30)];
  assert.deepEqual(await world.drive(Promise.all(waits)), [1_000, 1_000, 1_000, 2_000, 130]);
});

test("an error of a periodic task ends the loop", async () => {
  const { world, clock } = simulated();
  const task = { intervalMs: 1, run: () => Promise.reject(new Error("broken")) };
  const loop = runPeriodically(clock, task, new AbortController().signal);
  await assert.rejects(world.drive(loop), /broken/);
});

test("a caller that waits for its key lets other keys pass", async () => {
  const { world, clock, elapsed } = simulated();
  const semaphore = new Semaphore(2, { perKeyMax: 1 });
  const startOf = (key: string) => {
    const task = async () => {
      const startedAt = elapsed();
      await clock.sleep(100);
      return startedAt;
    };
    return semaphore.run(1, task, { key });
  };
  const starts = await world.drive(Promise.all(["a", "a", "b", "c", "a"].map(startOf)));
  assert.deepEqual(starts, [0, 100, 0, 100, 200]);
  assert.equal(semaphore.hasRoom(2, "a"), true);
});

test("a cancelled caller leaves a semaphore's queue, and those behind it start", async () => {
  const semaphore = new Semaphore(2);
  await semaphore.acquire();
  const leaving = new AbortController();
  const heavy = semaphore.acquire(2, { signal: leaving.signal });
  const light = semaphore.acquire();
  assert.equal(semaphore.waiting, 2);
  leaving.abort(new Error("left"));
  await assert.rejects(heavy, /left/);
  await light;
  await assert.rejects(semaphore.acquire(1, { signal: leaving.signal }), /left/);
  assert.equal(semaphore.waiting, 0);
});

test("a semaphore with a full queue rejects a caller at once", async () => {
  const semaphore = new Semaphore(1, { queue: { max: 1, error: () => new Error("full") } });
  await semaphore.acquire();
  const queued = semaphore.acquire();
  await assert.rejects(semaphore.acquire(), /full/);
  semaphore.release();
  await queued;
});

test("a single flight is shared while it runs, and neither its result nor its failure is kept", async () => {
  const flights = new SingleFlight<string, number>();
  let starts = 0;
  const start = async () => ++starts;
  const keys = ["a", "a", "b"];
  assert.deepEqual(await Promise.all(keys.map((key) => flights.run(key, start))), [1, 1, 2]);
  const failing = flights.run("a", () => Promise.reject(new Error("failed")));
  await assert.rejects(failing, /failed/);
  assert.equal(await flights.run("a", start), 3);
  assert.equal(flights.size, 0);
});

test("a single flight is aborted only when its last caller has left", async () => {
  const flights = new SingleFlight<string, never>();
  const signals: AbortSignal[] = [];
  const join = () => {
    const caller = new AbortController();
    const result = flights.runUnlessAborted("a", caller.signal, (signal) => {
      signals.push(signal);
      return new Promise<never>(() => undefined);
    });
    return async () => {
      caller.abort(new Error("left"));
      await assert.rejects(result, /left/);
      return signals.map((signal) => signal.aborted);
    };
  };
  const [first, second] = [join(), join()];
  assert.deepEqual(await first(), [false]);
  assert.deepEqual(await second(), [true]);
  assert.deepEqual(await join()(), [true, true]);
});

test("transfers share a rate limit, and idle time earns only a short burst", async () => {
  const { world, clock, elapsed } = simulated();
  const limiter = new RateLimiter(clock, 1_000);
  async function* chunks() {
    yield new Uint8Array(1_000);
  }
  const transfer = async () => {
    let bytes = 0;
    for await (const slice of limiter.throttle(chunks())) bytes += slice.length;
    return bytes;
  };
  await world.drive(clock.sleep(10_000));
  assert.deepEqual(await world.drive(Promise.all([transfer(), transfer()])), [1_000, 1_000]);
  assert.ok(Math.abs(elapsed() - 11_900) <= 1, `${elapsed()}`);
});

test("after a failure, concurrent work starts no more and waits for the rest", async () => {
  const { world, clock } = simulated();
  const ended: number[] = [];
  const work = forEachConcurrently([10, 50, 1], 2, async (ms) => {
    await clock.sleep(ms);
    ended.push(ms);
    throw new Error(`failed after ${ms}`);
  });
  await world.drive(assert.rejects(work, /after 10$/));
  assert.deepEqual(ended, [10, 50]);
});
