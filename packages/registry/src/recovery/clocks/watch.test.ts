import assert from "node:assert/strict";
import { test } from "node:test";
import { trustedTime } from "@sampan/env";
import { bindChecks, clockLeap, runChecks } from "@sampan/env/health";
import { appendEvents, readHead } from "../../base/events/log.ts";
import { outboxRows } from "../../base/events/tables.ts";
import { type MetaWorld, withMeta } from "../../base/meta/testing/meta-world.ts";
import { readClocks } from "./clocks.store.ts";
import type { ReferenceClock } from "./reference.ts";
import { watchClocks } from "./watch.ts";

const minute = 60_000;
const hour = 60 * minute;
const year = 8_760 * hour;

function createSite(meta: MetaWorld) {
  const stops: (() => Promise<void>)[] = [];
  // Otherwise a clock that is a year late would count as not set.
  const shiftMs = 4 * year;
  const observer = meta.world.process("observer");
  observer.jumpWallClock(shiftMs);
  const { clock } = observer.env;
  /** Each registry has a new name, like a pod. */
  async function start(aheadMs = 0, references: ReferenceClock[] = []) {
    const { env, name, jumpWallClock } = meta.world.process(`registry-${stops.length}`);
    jumpWallClock(shiftMs + aheadMs);
    const watch = watchClocks(env, { store: meta.store, references }, { instance: name });
    const stopping = new AbortController();
    const running = watch.runWith({ isWorker: false, run: async () => undefined }, stopping.signal);
    const stop = (): Promise<void> => {
      stopping.abort();
      return running;
    };
    stops.push(stop);
    await clock.sleep(500);
    const checks = [...bindChecks(env, [clockLeap]), ...watch.healthChecks];
    return {
      stop,
      step: jumpWallClock,
      time: trustedTime(env.clock),
      findings: async () => (await runChecks(clock, checks)).map(({ check }) => check),
      async stamp(): Promise<number> {
        await watch.transact(async () => undefined);
        return env.clock.now();
      },
    };
  }
  return { ...meta, clock, start, stops, settle: () => clock.sleep(35_000) };
}

function check(name: string, body: (site: ReturnType<typeof createSite>) => Promise<void>): void {
  test(name, () =>
    withMeta({}, async (meta) => {
      const site = createSite(meta);
      await body(site).finally(() => Promise.all(site.stops.map((stop) => stop())));
    }),
  );
}

async function logEvent(calm: MetaWorld["calm"], occurredMs: number): Promise<void> {
  const event = outboxRows.encode({
    type: "managed",
    resource: "health-mute",
    operation: "create",
    name: "x",
    project: null,
    actor: "admin",
    occurredMs,
  });
  await calm.transact(async (transaction) =>
    appendEvents(transaction, await readHead(transaction), [event]),
  );
}

function assertYoung(ageMs: number, atLeastMs = 0): void {
  assert.ok(atLeastMs <= ageMs && ageMs < 10 * minute, `the age is ${ageMs} ms`);
}

for (const error of [8 * hour, -8 * hour, year, -year, "1970"] as const) {
  check(
    `a wrong clock (${error}) makes nothing older on any registry`,
    async ({ start, settle, clock }) => {
      const byMs = error === "1970" ? -clock.now() : error;
      const [right, wrong] = [await start(), await start()];
      await settle();
      wrong.step(byMs);
      const stamps = [await right.stamp(), await wrong.stamp()];
      const ages = () => [right, wrong].flatMap(({ time }) => stamps.map(time.ageOf));
      assertYoung(Math.max(...ages()));
      await settle();
      assert.deepEqual(await wrong.findings(), ["clock-leap", "clock-skew"]);
      assert.deepEqual(await right.findings(), ["clock-skew"]);

      // A day has the same effect.
      wrong.time.confirm();
      await settle();
      stamps.push(await right.stamp(), await wrong.stamp());
      assertYoung(Math.max(...ages()));

      wrong.step(-byMs);
      await clock.sleep(3 * minute);
      for (const ageMs of ages()) assertYoung(ageMs, minute);
      assert.deepEqual([await right.findings(), await wrong.findings()], [[], []]);
    },
  );

  check(
    `a pod with a wrong clock (${error}) leaves no old times behind`,
    async ({ start, clock, read }) => {
      const stamps: number[] = [];
      for (const aheadMs of [0, error === "1970" ? -clock.now() : error]) {
        const pod = await start(aheadMs);
        stamps.push(await pod.stamp());
        await clock.sleep(2 * minute);
        assertYoung(Math.max(...stamps.map(pod.time.ageOf)));
        await pod.stop();
      }
      const last = await start();
      await clock.sleep(3 * minute);
      for (const stamp of stamps) assertYoung(last.time.ageOf(stamp), minute);
      assert.deepEqual(await last.findings(), []);
      assert.equal((await read(readClocks)).readings.length, 1);
    },
  );
}

check(
  "clocks of one host confirm nothing, and an administrator confirms for all",
  async ({ start, settle, clock }) => {
    let aheadMs = 0;
    const database = { name: "db", isSeparate: false, read: async () => clock.now() + aheadMs };
    const [one, two] = [await start(0, [database]), await start(0, [database])];
    const before = clock.now();
    await settle();
    aheadMs = year;
    for (const { step } of [one, two]) step(year);
    const all = [one, two, await start(year, [database])];
    await clock.sleep(2 * minute);
    for (const { time, findings } of all) {
      assertYoung(time.ageOf(before));
      assert.deepEqual(await findings(), ["clock-leap"]);
    }
    one.time.confirm();
    await settle();
    for (const { time } of all) assert.ok(time.ageOf(before) > year);
  },
);

check("a database confirms the correction of a late clock", async ({ start, settle, clock }) => {
  const late = await start(-year, [
    { name: "db", isSeparate: false, read: async () => clock.now() },
  ]);
  await settle();
  assert.deepEqual(await late.findings(), ["clock-skew"]);
  const stamp = await late.stamp();
  late.step(year);
  await settle();
  assert.deepEqual(await late.findings(), []);
  assertYoung(late.time.ageOf(stamp), 30_000);
});

check(
  "without a record, the last event shows a leap, which a separate clock confirms",
  async ({ start, clock, calm }) => {
    const occurredMs = clock.now();
    await logEvent(calm, occurredMs);
    const first = await start(year);
    assertYoung(first.time.ageOf(occurredMs));
    await first.stop();
    const second = await start(year, [
      { name: "s3", isSeparate: true, read: async () => clock.now() + year },
    ]);
    assert.ok(second.time.ageOf(occurredMs) > year);
  },
);

check(
  "without a record, an event from before the installation shows a late clock",
  async ({ start, clock, calm, env }) => {
    const lateMs = env.clock.now() - 100 * hour;
    const errorMs = clock.now() - lateMs;
    await logEvent(calm, lateMs);
    const { step, time, stamp } = await start(-errorMs);
    const stamps = [lateMs - hour, await stamp()];
    step(errorMs);
    time.confirm();
    assertYoung(Math.max(...stamps.map(time.ageOf)));
  },
);
