// Tests the history that several registries add up in their store.

import assert from "node:assert/strict";
import test from "node:test";
import { IoError } from "@sampan/env";
import type { Series, Span } from "@sampan/env/history";
import type { Store } from "@sampan/kv/txn";
import { overriding } from "../../base/blobs/overriding.ts";
import {
  digestOf,
  type MetaWorld,
  repository,
  uploadBlobs,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { sumBlobBytes } from "../../content/damage/blob-bytes.ts";
import { isBackedUp } from "../../recovery/backup/backed-up.store.ts";
import { addSamples, historyPoints } from "./points.store.ts";
import { createSharedHistory } from "./shared-history.ts";

const minuteMs = 60_000;

function startRegistry({ env }: MetaWorld, store: Store, perSecond: number) {
  const read = () => (env.clock.monotonic() / 1000) * perSecond;
  const series: Series[] = [
    { name: "requests", unit: "per-second", kind: "counter", read },
    { name: "space", unit: "bytes", kind: "gauge", read: () => 100 },
  ];
  const history = createSharedHistory(env, { store, part: "registry", series });
  const stopping = new AbortController();
  const running = history.run(stopping.signal);
  return {
    known: async (span: Span) =>
      (await history.read(span)).series.map(({ values }) =>
        values.filter((value) => value !== null),
      ),
    stop() {
      stopping.abort();
      return running;
    },
  };
}

const align = ({ env: { clock } }: MetaWorld) => clock.sleep(7_200_000 - (clock.now() % 7_200_000));

test("registries add up their rates but not their gauges, and a new one shows the same", () =>
  withMeta({}, async (meta) => {
    await align(meta);
    const both = [startRegistry(meta, meta.store, 2), startRegistry(meta, meta.store, 4)];
    await meta.env.clock.sleep(5 * minuteMs + 1);
    await both[1]?.stop();
    await meta.env.clock.sleep(5 * minuteMs);
    await both[0]?.stop();
    await meta.env.clock.sleep(2 * minuteMs);
    const later = startRegistry(meta, meta.store, 0);
    const hour = [[...Array(30).fill(6), ...Array(30).fill(2)], Array(60).fill(100)];
    assert.deepEqual(await later.known("hour"), hour);
    assert.deepEqual(await later.known("day"), [
      [6, 2],
      [100, 100],
    ]);
    assert.deepEqual(await later.known("month"), [[4], [100]]);
    await later.stop();
  }));

test("the samples of an outage are written later, and an unknown commit is not repeated", () =>
  withMeta({}, async (meta) => {
    await align(meta);
    let fault: "down" | "undetermined" | null = "down";
    const transact: Store["transact"] = async (body) => {
      if (fault === "down") throw new IoError("unavailable", "the database is down");
      const outcome = await meta.store.transact(body);
      return fault === null ? outcome : { type: "undetermined" };
    };
    const registry = startRegistry(meta, overriding(meta.store, { transact }), 3);
    for (const next of ["undetermined", null, null] as const) {
      await meta.env.clock.sleep(3 * minuteMs + 1);
      fault = next;
    }
    await registry.stop();
    await meta.env.clock.sleep(2 * minuteMs);
    assert.deepEqual((await registry.known("hour"))[0], Array(54).fill(3));
  }));

test("a point replaces the one in its slot, and no backup has it", () =>
  withMeta({}, async ({ env, store, read }) => {
    for (const months of [0, 1, 2]) {
      const timeMs = env.clock.now() + months * 31 * 86_400_000;
      const samples = [{ timeMs, cells: { space: [months, 1] as const } }];
      await store.transact((transaction) => addSamples(transaction, "store", samples, []));
    }
    const rows = await read((reader) => reader.scan(historyPoints.range(), { limit: 100 }));
    assert.deepEqual(
      rows.map(({ value }) => historyPoints.decode(value).cells),
      Array(3).fill({ space: [2, 1] }),
    );
    assert.deepEqual(rows.filter(isBackedUp), []);
  }));

test("the sum of the space holds no snapshot between its pages", () =>
  withMeta({}, async ({ env, store }) => {
    await uploadBlobs(store, repository("library/a"), [digestOf("layer")]);
    let open = 0;
    const snapshot: Store["snapshot"] = async (...options) => {
      const taken = await store.snapshot(...options);
      open += 1;
      const release = () => {
        open -= 1;
        taken.release();
      };
      return overriding(taken, { release });
    };
    const openInPauses: number[] = [];
    const clock = overriding(env.clock, { sleep: async () => void openInPauses.push(open) });
    assert.ok((await sumBlobBytes({ ...env, clock }, overriding(store, { snapshot }))) > 0);
    assert.deepEqual(openInPauses, [0]);
  }));
