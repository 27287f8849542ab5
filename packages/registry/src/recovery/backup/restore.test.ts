import assert from "node:assert/strict";
import { test } from "node:test";
import type { BlobItem, Item, RecordItem } from "@sampan/backup/source";
import { type Env, errorCode, IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { type Store, transactionKeysMax } from "@sampan/kv/txn";
import { createStrictStore, strictCalm } from "@sampan/kv/txn/strict";
import { computeDigest } from "@sampan/oci/model";
import { checkBlobLocation, newBlobLocation } from "../../base/blobs/location.ts";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { readBlobBody } from "../../base/blobs/whole-body.ts";
import { sequencerLease } from "../../base/events/sequencer-lease.ts";
import { readEpoch } from "../../base/meta/epoch.ts";
import { formatRecord, isInstalled } from "../../base/meta/format.ts";
import { bytes } from "../../base/meta/keys.ts";
import { currentTimestamp, withSnapshot } from "../../base/meta/snapshot.ts";
import { entriesOf } from "../../base/meta/testing/invariants.ts";
import {
  failure,
  overlapped,
  undeterminedOnce,
  value,
} from "../../base/meta/testing/meta-world.ts";
import { install } from "../../operation/startup/installation.store.ts";
import {
  beginRestore,
  findRestore,
  finishRestore,
  inspectRestoreTarget,
  putRestoredRecords,
} from "./restore.store.ts";
import { copyBackup, type RestoreDeps, waitForTimestamp } from "./restore.ts";

const marker = { backup: "b1", installation: "i", instance: "a", directory: "/a", blobsDone: 0 };
const format = Uint8Array.of(3);
const { signal } = new AbortController();
const firstStart = (store: Store) => install(store, { adminPasswordHash: "none", nowMs: 0 });

async function withEmptyStore(body: (env: Env, store: Store) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  const run = async () => {
    const engine = createMemoryEngine(world.env, {});
    const store = await openTestStore(world.env, { engine });
    await body(world.env, store);
    await store.close();
    await engine.close();
  };
  await world.drive(run());
}

function record(key: Uint8Array, content: Uint8Array): RecordItem {
  return { type: "record", key, value: content };
}

/** A blob's content is its location. */
function blobItem(env: Env): BlobItem {
  const location = newBlobLocation(env.random);
  const digest = computeDigest(Buffer.from(location));
  return { type: "blob", location, digest, bytes: location.length };
}

function depsOf(env: Env, store: Store, items: readonly Item[], onRead = (_: BlobItem) => {}) {
  async function* once<T>(only: T): AsyncGenerator<T> {
    yield only;
  }
  return {
    store,
    blobs: createMemoryBlobs(env),
    backup: {
      items: () => once(items),
      async readBlob(blob) {
        onRead(blob);
        return once(Buffer.from(blob.location));
      },
    },
    missingBlobs: new Set(),
    allowMissingBlobs: false,
    onProgress: () => {},
  } satisfies RestoreDeps;
}

test("records beyond the limits of a transaction arrive despite undetermined commits", () =>
  withEmptyStore(async (env, calm) => {
    const records = Array.from({ length: transactionKeysMax + 10 }, (_, index) =>
      record(bytes(`St${1e6 + index}`), Buffer.alloc(index < 5 ? 1_200_000 : 3, index)),
    );
    const others = [
      record(formatRecord.key(null), format),
      record(sequencerLease.key(null), format),
    ];
    const store = createStrictStore(env, calm, { ...strictCalm, conflict: 0.2, undetermined: 0.2 });
    await beginRestore(store, marker);
    await copyBackup(depsOf(env, store, [...others, ...records]), marker, signal);
    assert.equal(failure(await isInstalled(calm)), "format-newer");
    assert.equal(failure(await firstStart(calm)), "format-newer");

    await finishRestore(env, store, marker, format);
    assert.equal(value(await isInstalled(calm)), true);
    await withSnapshot(calm, async (snapshot) => {
      const found = await entriesOf(snapshot, "St");
      assert.equal(found.length, records.length);
      const isEqual = (index: number, { value }: RecordItem) =>
        Buffer.compare(found[index]?.value ?? format, value) === 0;
      assert.ok(records.every((each, index) => isEqual(index, each)));
      assert.equal(await snapshot.get(sequencerLease.key(null)), null);
    });
  }));

for (const committed of [true, false]) {
  test(`the first and last commit may be undetermined (committed: ${committed})`, () =>
    withEmptyStore(async (env, store) => {
      const unsure = () => undeterminedOnce(store, committed, async () => {});
      assert.deepEqual(await beginRestore(unsure(), marker), { type: "restoring", marker });
      await finishRestore(env, unsure(), marker, format);
      assert.deepEqual(await inspectRestoreTarget(store), { type: "occupied", restoredFrom: "b1" });
    }));
}

test("a first start that overlaps a restore keeps the store", () =>
  withEmptyStore(async (_env, store) => {
    const racing = overlapped(store, async () => void value(await firstStart(store)));
    assert.deepEqual(await beginRestore(racing, marker), { type: "occupied", restoredFrom: null });
  }));

test("of two overlapping restores, only one can write", () =>
  withEmptyStore(async (env, store) => {
    const other = { ...marker, instance: "b" };
    const racing = overlapped(store, async () => void (await beginRestore(store, other)));
    assert.deepEqual(await beginRestore(racing, marker), { type: "restoring", marker: other });
    await assert.rejects(putRestoredRecords(store, marker, []), { code: "refused" });
    await assert.rejects(finishRestore(env, store, marker, format), { code: "refused" });
  }));

test("a delayed page cannot change a finished installation", () =>
  withEmptyStore(async (env, store) => {
    await beginRestore(store, marker);
    const delayed = overlapped(store, () => finishRestore(env, store, marker, format));
    const page = [record(bytes("Stx"), format)];
    await assert.rejects(putRestoredRecords(delayed, marker, page), { code: "refused" });
    assert.equal(await withSnapshot(store, (snapshot) => snapshot.get(bytes("Stx"))), null);
  }));

test("a resumed restore skips the counted blobs and replaces the unfinished ones", () =>
  withEmptyStore(async (env, store) => {
    const items = Array.from({ length: 200 }, () => blobItem(env));
    let failing = items[150];
    let reads = 0;
    const deps = depsOf(env, store, items, (blob) => {
      reads += 1;
      if (blob === failing) throw new IoError("io", "unreadable");
    });
    await beginRestore(store, marker);
    await assert.rejects(copyBackup(deps, marker, signal), (error) => errorCode(error) === "io");
    // What a power failure may leave: the right size and the wrong content.
    const torn = await deps.blobs.createAt?.(checkBlobLocation(items[199]?.location ?? ""));
    await torn?.append(Buffer.alloc(39));

    failing = undefined;
    reads = 0;
    await copyBackup(deps, (await findRestore(store)) ?? marker, signal);
    assert.equal(reads, 200 - 128);
    for (const { location, bytes: end } of items) {
      const body = deps.blobs.body(checkBlobLocation(location), { start: 0, end });
      assert.equal(String(await readBlobBody(body)), location);
    }
  }));

test("allowing missing blobs skips a damaged blob, but not one that is only unreachable", () =>
  withEmptyStore(async (env, store) => {
    const [good, bad] = [blobItem(env), blobItem(env)];
    let code = "unavailable";
    const failing = depsOf(env, store, [good, bad], (blob) => {
      if (blob === bad) throw new IoError(code, "unreadable");
    });
    const deps = { ...failing, allowMissingBlobs: true };
    await beginRestore(store, marker);
    await assert.rejects(copyBackup(deps, marker, signal), { code });
    code = "corrupt";
    assert.deepEqual(await copyBackup(deps, marker, signal), [bad]);
    assert.equal((await deps.blobs.stat(checkBlobLocation(good.location)))?.bytes, good.bytes);
    assert.equal(await deps.blobs.stat(checkBlobLocation(bad.location)), null);
  }));

test("a store that is a little behind the backup is waited for; one far behind is reported", () =>
  withEmptyStore(async (env, store) => {
    const now = () => currentTimestamp(store);
    const soon = (await now()) + (20_000n << 18n);
    assert.equal(await waitForTimestamp(env, store, { timestamp: soon, signal }), 0);
    assert.ok((await now()) > soon);
    const late = (await now()) + (3_600_000n << 18n);
    const behindMs = await waitForTimestamp(env, store, { timestamp: late, signal });
    assert.equal(Math.round(behindMs / 60_000), 60);
  }));

test("a restore onto existing blobs copies only those that are gone, or were torn by a crash", () =>
  withEmptyStore(async (env, store) => {
    const [kept, torn, gone] = [blobItem(env), blobItem(env), blobItem(env)];
    const reads = new Set<BlobItem>();
    const deps = depsOf(env, store, [kept, torn, gone], (blob) => void reads.add(blob));
    for (const { location } of [kept, torn]) {
      const upload = await deps.blobs.createAt?.(checkBlobLocation(location));
      await upload?.append(Buffer.from(kept.location));
      await upload?.commit();
    }
    const keeping = { ...marker, keepsBlobs: true };
    await beginRestore(store, keeping);
    await copyBackup({ ...deps, wasResumed: true }, keeping, signal);
    assert.deepEqual(reads, new Set([torn, gone]));
    await finishRestore(env, store, keeping, format);
    assert.match((await withSnapshot(store, readEpoch)).loss?.evidence ?? "", /backup b1/);
  }));
