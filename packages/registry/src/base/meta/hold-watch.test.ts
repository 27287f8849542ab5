// Tests which effects each reason holds, and how the loops follow the hold.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import test from "node:test";
import { IoError } from "@sampan/env";
import { type Epoch, epochRecord } from "./epoch.ts";
import { type Effect, readHold, reasonToWait } from "./hold.ts";
import { HoldWatch } from "./hold-watch.ts";
import { type LoopSpec, loop } from "./loop.ts";
import { LoopRunner } from "./loop-runner.ts";
import { reasonKinds, setHold } from "./testing/holds.ts";
import { type MetaWorld, withMeta } from "./testing/meta-world.ts";

const effects: Effect[] = [
  "deletes-blobs",
  "deletes-by-rule",
  "overwrites",
  "sends",
  "sends-by-rule",
  "acts-as-original",
  "writes-backups",
  "prunes-backups",
];
const adding = effects.filter((effect) => !["acts-as-original", "prunes-backups"].includes(effect));
const goesOn = {
  restored: adding,
  moved: adding,
  loss: ["overwrites", "sends", "acts-as-original", "writes-backups"],
  found: ["deletes-by-rule", "overwrites"],
  disconnected: ["deletes-by-rule", "overwrites"],
};

function start(
  { env, store }: MetaWorld,
  specs: Pick<LoopSpec, "effects" | "run">[],
  everyMs = 3_600_000,
) {
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const runner = new LoopRunner(env);
  const loops = specs.map((spec) => loop({ name: "work", everyMs, ...spec }));
  const running = runner.run(loops, stop.signal, new HoldWatch(store));
  return {
    isFailing: () => [...runner.running].some(({ failing }) => failing !== null),
    stop() {
      stop.abort();
      return running;
    },
  };
}

for (const kind of reasonKinds) {
  test(`loops wait for their effects (${kind}), and run once the hold ends`, () =>
    withMeta({}, async (meta) => {
      const { clock } = meta.env;
      await setHold(meta.calm, kind, clock.now());
      const ran: string[] = [];
      const specs = effects.map((effect) => ({
        effects: [effect],
        run: async () => void ran.push(effect),
      }));
      const { stop } = start(meta, specs);
      await clock.sleep(5_000);
      assert.deepEqual(ran, goesOn[kind]);
      await setHold(meta.calm, kind, null);
      await clock.sleep(2_000);
      assert.deepEqual(ran.toSorted(), effects.toSorted());
      await stop();
    }));
}

test("the hold interrupts a round and its tasks without an error", () =>
  withMeta({}, async (meta) => {
    const { clock } = meta.env;
    const signals: AbortSignal[] = [];
    async function run(signal: AbortSignal): Promise<void> {
      if (signals.push(signal) === 1) throw new IoError("unavailable", "the first round fails");
      await clock.sleep(3_600_000, signal);
    }
    const { stop, isFailing } = start(meta, [{ effects: ["deletes-by-rule"], run }], 1_000);
    const observe = () => [isFailing(), ...signals.map(({ aborted }) => aborted)];
    await clock.sleep(5_000);
    assert.deepEqual(observe(), [true, false, false]);
    await setHold(meta.calm, "loss", clock.now());
    await clock.sleep(2_000);
    assert.deepEqual(observe(), [false, true, true]);
    await setHold(meta.calm, "loss", null);
    await clock.sleep(2_000);
    assert.deepEqual(observe(), [false, true, true, false]);
    await stop();
  }));

test("work counts as older than the loss until the latest epoch began", () =>
  withMeta({}, async ({ calm, read }) => {
    const loss = { noticedMs: 10, evidence: "a test" };
    const cases: [Omit<Epoch, "id">, number[]][] = [
      [{ loss: null, keepsBeforeMs: 20 }, []],
      [{ loss }, [10]],
      [{ loss, keepsBeforeMs: 20 }, [10, 20]],
      [{ loss, isOver: true }, [10, 20, 30]],
      [{ loss: { evidence: "a test" } }, [10, 20, 30]],
    ];
    for (const [epoch, expected] of cases) {
      await calm.transact(async (to) => epochRecord.put(to, null, { id: "a", ...epoch }));
      const hold = await read(readHold);
      assert.deepEqual(
        [10, 20, 30].filter((ms) => reasonToWait(hold, ["sends"], ms)),
        expected,
      );
    }
  }));
