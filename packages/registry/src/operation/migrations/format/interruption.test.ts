// The start and the end of a migration: what is written when, and what an interruption leaves.

import assert from "node:assert/strict";
import test from "node:test";
import { formatRecord, formatVersion } from "../../../base/meta/format.ts";
import { type MetaWorld, value, withMeta } from "../../../base/meta/testing/meta-world.ts";
import {
  type FormatChange,
  pendingMigration,
  type UpgradeProgress,
  upgrade,
} from "./upgrade.store.ts";

async function setFormat({ calm }: MetaWorld, version: number): Promise<void> {
  await calm.transact(async (transaction) =>
    transaction.put(formatRecord.key(null), Uint8Array.of(version)),
  );
}

async function storedFormat({ read }: MetaWorld): Promise<number[]> {
  return [...((await read((reader) => reader.get(formatRecord.key(null)))) ?? [])];
}

test("a migration writes nothing if its preparation fails", () =>
  withMeta({}, async (meta) => {
    await setFormat(meta, 1);
    const beforeMigration = () => Promise.reject(new Error("no checkpoint"));
    await assert.rejects(upgrade(meta.store, { beforeMigration }), /no checkpoint/);
    assert.deepEqual(await storedFormat(meta), [1]);
  }));

test("an interrupted migration locks older releases out and resumes at the next start", () =>
  withMeta({}, async (meta) => {
    await setFormat(meta, 1);
    const migrations: FormatChange[] = [];
    const beforeMigration = async (migration: FormatChange) => void migrations.push(migration);
    const stop = new AbortController();
    const onProgress = () => stop.abort();
    const interrupted = upgrade(meta.store, { beforeMigration, onProgress, signal: stop.signal });
    await assert.rejects(interrupted, { name: "AbortError" });
    // Every release compares the first byte with the newest format that it knows.
    assert.deepEqual(await storedFormat(meta), [formatVersion, 1]);

    const progress: UpgradeProgress[] = [];
    value(await upgrade(meta.store, { beforeMigration, onProgress: (one) => progress.push(one) }));
    assert.deepEqual(migrations, [
      { from: 1, to: formatVersion, isResumed: false },
      { from: 1, to: formatVersion, isResumed: true },
    ]);
    assert.deepEqual(
      progress.filter(({ isStepDone }) => isStepDone).map(({ step }) => step),
      Array.from({ length: progress[0]?.steps ?? 1 }, (_, index) => index + 1),
    );
    assert.deepEqual(await storedFormat(meta), [formatVersion]);
    assert.equal(await pendingMigration(meta.store), null);
  }));

test("a slow migration does not lower the format that a newer release has written", () =>
  withMeta({}, async (meta) => {
    await setFormat(meta, 1);
    value(await upgrade(meta.store, { beforeMigration: () => setFormat(meta, formatVersion + 1) }));
    assert.deepEqual(await storedFormat(meta), [formatVersion + 1]);
  }));
