// A store with a journal, for the tests of the journal.

import assert from "node:assert/strict";
import test from "node:test";
import type { Transaction } from "@sampan/kv/txn";
import type { BlobStore } from "../../../base/blobs/blobs.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { overriding } from "../../../base/blobs/overriding.ts";
import { createSequencer } from "../../../base/events/sequencer.ts";
import { epochRecord } from "../../../base/meta/epoch.ts";
import { under } from "../../../base/meta/keys.ts";
import type { Loop } from "../../../base/meta/loop.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import {
  type MetaWorld,
  nowMs,
  pushImage,
  repository,
  testImage,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { createLabel } from "../../../content/labels/labels.store.ts";
import { hasHistory, type StoredEntry } from "../entries.core.ts";
import { createJournalFeature } from "../feature.ts";
import { listJournal, openJournal } from "../reader.ts";
import { scanEntries } from "../records.store.ts";
import { withFillRequest } from "../state.core.ts";
import { findState } from "../state.store.ts";
import { journalState } from "../tables.store.ts";
import { JournalWriter } from "../writer.job.ts";

export const app = repository("library/app");
export const by = { repository: app, actor: "tester", nowMs };

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  return await Array.fromAsync(items);
}

/** The records of the store have no history. */
export function stateOf(entry: StoredEntry): object {
  if (!hasHistory(entry)) return entry;
  const { arrivedMs: _, removedMs: __, labelledMs: ___, ...state } = entry;
  return state;
}

export function createScene(meta: MetaWorld) {
  const { env, store, calm } = meta;
  const blobs: BlobStore = createMemoryBlobs(env);
  const { sideFiles } = blobs;
  const stops: (() => Promise<void>)[] = [];
  function run(loop: Loop | undefined) {
    const abort = new AbortController();
    const running = runLoops(env, loop === undefined ? [] : [loop], abort.signal);
    const stop = async () => {
      abort.abort();
      await running;
    };
    stops.push(stop);
    return stop;
  }
  const entries = async () => collect((await openJournal(sideFiles)).entries());
  return {
    ...meta,
    blobs,
    stops,
    entries,
    stopSequencer: run(createSequencer(env, { store: calm }, { owner: "one" })),
    pass: (seconds: number) => env.clock.sleep(seconds * 1_000),
    files: () => listJournal(sideFiles),
    push: (name: string, as = name) => pushImage(calm, app, testImage(name), [as]),
    catchUp: () => new JournalWriter(env, { store, blobs }, { instance: "one" }).catchUp(),
    start(instance: string, files = sideFiles) {
      const deps = { store, blobs: overriding(blobs, { sideFiles: files }) };
      const feature = createJournalFeature(env, deps, { instance });
      return { ...feature, stop: run(feature.loops?.[0]) };
    },
    async tags() {
      const tags = (await entries()).filter((entry) => entry.type === "tag");
      return Object.fromEntries(tags.map((entry) => [entry.tag, entry.digest]));
    },
    async assertCurrent() {
      const journal = await openJournal(sideFiles);
      const live = (await collect(journal.entries())).filter(
        ({ type }) => type !== "deletion" && type !== "rule",
      );
      assert.deepEqual(live.map(stateOf), (await collect(scanEntries(meta.read, 0))).map(stateOf));
      assert.deepEqual([journal.faults(), journal.isFilled], [[], true]);
    },
    async label(name: string): Promise<number> {
      const fields = { name, description: "", color: "", project: null };
      return value(await createLabel(calm, { ...by, ...fields })).id;
    },
    async manifest(name: string) {
      const { digest } = testImage(name);
      return (await entries()).find((entry) => {
        const of = entry.type === "deletion" ? entry.of : entry;
        return of.type === "manifest" && of.digest === digest;
      });
    },
    async setEpoch(id: string, { isLost }: { readonly isLost: boolean }) {
      const loss = isLost ? { noticedMs: nowMs, evidence: "test" } : null;
      await calm.transact(async (to) => epochRecord.put(to, null, { id, loss }));
    },
    /** Returns a function that takes the store back to this moment. */
    async save() {
      const all = () => meta.read((reader) => reader.scan(under("S"), { limit: 1_000 }));
      const saved = await all();
      return () =>
        calm.transact(async (transaction) => {
          for (const { key } of await all()) transaction.delete(key);
          for (const entry of saved) transaction.put(entry.key, entry.value);
        });
    },
  };
}

export function scenario(
  name: string,
  body: (scene: ReturnType<typeof createScene>) => Promise<void>,
  options: Parameters<typeof withMeta>[0] = {},
) {
  test(name, () =>
    withMeta(options, async (meta) => {
      const scene = createScene(meta);
      await body(scene).finally(() => Promise.all(scene.stops.map((stop) => stop())));
    }),
  );
}

export async function requestJournalFill(transaction: Transaction): Promise<void> {
  const state = await findState(transaction);
  if (state !== null) journalState.put(transaction, null, withFillRequest(state));
}
