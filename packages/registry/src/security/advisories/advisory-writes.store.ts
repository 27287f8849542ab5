// Stores an update of one ecosystem in many small transactions. The caller holds the ecosystem's
// lease, so what was read before a transaction is still current in it.
//
// A crash leaves each advisory in its old or its new state, except that a very large one can have
// some packages in each. Records are removed, and the position is stored, only after all others are
// written. The next update therefore repeats the same work and skips what is done.

import type { Key, Store, Transaction } from "@sampan/kv/txn";
import type { FeedRecord, FeedUpdate, StoredRecord } from "@sampan/scanner/feed";
import { scanPages, snapshotPerRead, withSnapshot } from "../../base/index.ts";
import { readAges, readFeedRevision } from "./advisories.store.ts";
import { type AgeLimit, type Grace, nextStaleDates } from "./age.core.ts";
import {
  advisoryHeads,
  advisoryNames,
  advisoryOutlines,
  affectedEntries,
  ageGrace,
  type Change,
  type Contents,
  changesRetained,
  feedChanges,
  feedContents,
  feedRevision,
  noOutline,
  type Outline,
  staleEcosystems,
} from "./tables.store.ts";
import { commit, type Lease, writeWithLease } from "./update-state.store.ts";

/** A transaction commits once it has this much. Small ones keep other commits from waiting. */
const batchWrites = 1_000;
const batchBytes = 1024 * 1024;
const pageRecords = 250;
/** No stored id is longer. */
const idCharsMax = 256;

const noContents: Contents = { position: null, advisories: 0, releases: {} };

interface Write {
  readonly key: Key;
  /** Null deletes the key. */
  readonly value: Uint8Array | null;
}

export interface Stored {
  readonly written: number;
  readonly removed: number;
}

export async function readContents(store: Store, ecosystem: string): Promise<Contents> {
  return (await withSnapshot(store, (reader) => feedContents.get(reader, ecosystem))) ?? noContents;
}

/** Returns null for a record that is not stored completely. `ids` is one page of the feed. */
export async function readStoredRecords(
  store: Store,
  ecosystem: string,
  ids: readonly string[],
): Promise<(StoredRecord | null)[]> {
  // These ids may come from the names of files, which can contain anything.
  const storable = ids.map((id) => (id.includes("\0") || id.length > idCharsMax ? "" : id));
  const outlines = await readOutlines(store, ecosystem, storable);
  return outlines.map(({ hash, modifiedMs, checksum }) =>
    hash === "" ? null : { modifiedMs, checksum },
  );
}

async function readOutlines(
  store: Store,
  ecosystem: string,
  ids: readonly string[],
): Promise<Outline[]> {
  const wanted = ids.map((id) => ({ ecosystem, id }));
  const outlines = await withSnapshot(store, (reader) => advisoryOutlines.getMany(reader, wanted));
  return outlines.map((outline) => outline ?? noOutline);
}

interface StoreOptions extends Omit<AgeLimit, "settled"> {
  readonly signal: AbortSignal;
  onProgress(done: number): void;
}

export async function storeUpdate(
  store: Store,
  lease: Lease,
  update: FeedUpdate,
  { signal, onProgress, nowMs, maxAgeMs }: StoreOptions,
): Promise<Stored> {
  const { ecosystem } = lease;
  const batch = new Batch(store, lease, await readContents(store, ecosystem), signal);
  let written = 0;
  let done = 0;
  for await (const page of update.pages()) {
    signal.throwIfAborted();
    const ids = page.map(({ id }) => id);
    const outlines = await readOutlines(store, ecosystem, ids);
    for (const [index, record] of page.entries()) {
      const old = outlines[index] ?? noOutline;
      const isSame = old.hash === record.hash && old.modifiedMs === record.modifiedMs;
      if (isSame && old.checksum === record.checksum) continue;
      await replaceRecord(batch, { ecosystem, id: record.id, old, record });
      written += 1;
    }
    done += page.length;
    onProgress(done);
  }
  let removed = 0;
  if (update.isFull) {
    // A record that was skipped keeps its last stored state.
    for await (const { id, old } of listOutlines(store, ecosystem, update)) {
      await replaceRecord(batch, { ecosystem, id, old, record: null });
      removed += 1;
    }
  }
  const lastRead = { atMs: nowMs, exportedMs: update.exportedMs };
  await batch.commit(
    { position: update.position, lastRead },
    { nowMs, maxAgeMs, settled: [ecosystem] },
  );
  return { written, removed };
}

/** Uses a new snapshot for each page, because a snapshot expires. */
async function* listOutlines(
  store: Store,
  ecosystem: string,
  except: Pick<FeedUpdate, "has">,
): AsyncGenerator<{ id: string; old: Outline }> {
  const range = advisoryOutlines.range({ ecosystem });
  for await (const page of scanPages(snapshotPerRead(store), range, { limit: pageRecords })) {
    for (const { key, value } of page) {
      const { id } = advisoryOutlines.idOf(key);
      if (!except.has(id)) yield { id, old: advisoryOutlines.decode(value) };
    }
  }
}

interface Replacement {
  readonly ecosystem: string;
  readonly id: string;
  readonly old: Outline;
  /** Null removes the record. */
  readonly record: FeedRecord | null;
}

async function replaceRecord(batch: Batch, replacement: Replacement): Promise<void> {
  const { ecosystem, id, old, record } = replacement;
  const affected = new Map(record?.affected);
  const { hash, affectedHash, checksum, modifiedMs, names, releases } = record ?? noOutline;
  const keys = [...affected.keys()];
  const outline: Outline = { hash, affectedHash, checksum, modifiedMs, keys, names, releases };
  const allKeys = [...new Set([...old.keys, ...outline.keys])];
  const allNames = [...new Set([...old.names, ...names])];
  const isSame = old.hash !== "" && old.hash === hash;
  const changedKeys = isSame ? [] : allKeys;
  // Most changes are to the description or only to the time, and a record can have many packages.
  const hasSameEntries =
    isSame || (old.hash !== "" && affectedHash !== undefined && old.affectedHash === affectedHash);
  const currentNames = new Set(names);

  const writes: Write[] = [
    { key: advisoryHeads.key(replacement), value: textOrNull(record?.head) },
    ...(hasSameEntries ? [] : allKeys).map((key) => ({
      key: affectedEntries.key({ lookup: key, ecosystem, id }),
      value: textOrNull(affected.get(key)),
    })),
    ...allNames.map((name) => ({
      key: advisoryNames.key({ name: name.toUpperCase(), ecosystem, id }),
      value: currentNames.has(name) ? new Uint8Array() : null,
    })),
  ];
  const last = {
    key: advisoryOutlines.key(replacement),
    value: record && advisoryOutlines.encode(outline),
  };
  if (writes.length <= batchWrites && sizeOf(writes) <= batchBytes) {
    batch.add(writes, changedKeys);
  } else {
    // The outline first lists the old and the new keys, so that none is orphaned by a crash.
    const unfinished: Outline = { ...old, hash: "", keys: allKeys, names: allNames };
    batch.add([{ key: last.key, value: advisoryOutlines.encode(unfinished) }], []);
    for (const write of writes) {
      await batch.commitIfFull();
      batch.add([write], changedKeys);
    }
    await batch.commitIfFull();
  }
  batch.add([last], []);
  batch.count(old.releases, -1);
  batch.count(releases, 1);
  await batch.commitIfFull();
}

/** Encodes like `json`, for a non-empty object that the feed has already serialised. */
function textOrNull(fields: string | null | undefined): Uint8Array | null {
  return fields ? Buffer.from(`{"v":1,${fields.slice(1)}`, "utf8") : null;
}

function sizeOf(writes: readonly Write[]): number {
  return writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
}

/** A revision that changes more text of lookup keys than this is recorded as changing everything. */
const changeCharsMax = 128 * 1024;

/** The writes of the next transaction, and the ecosystem's counts after them. */
class Batch {
  readonly #store: Store;
  readonly #lease: Lease;
  readonly #signal: AbortSignal;
  readonly #releases: Map<string, number>;
  #committed: Contents;
  #advisories: number;
  #writes: Write[] = [];
  #bytes = 0;
  readonly #changed = new Set<readonly string[]>();

  constructor(store: Store, lease: Lease, contents: Contents, signal: AbortSignal) {
    this.#store = store;
    this.#lease = lease;
    this.#signal = signal;
    this.#committed = contents;
    this.#advisories = contents.advisories;
    this.#releases = new Map(Object.entries(contents.releases));
  }

  add(writes: readonly Write[], changedKeys: readonly string[]): void {
    this.#writes.push(...writes);
    this.#bytes += sizeOf(writes);
    this.#changed.add(changedKeys);
  }

  /** Adds or subtracts one advisory of these releases. A withdrawn record has none. */
  count(releases: readonly string[], amount: 1 | -1): void {
    if (releases.length > 0) this.#advisories += amount;
    for (const release of releases) {
      const count = (this.#releases.get(release) ?? 0) + amount;
      if (count > 0) this.#releases.set(release, count);
      else this.#releases.delete(release);
    }
  }

  async commitIfFull(): Promise<void> {
    if (this.#writes.length < batchWrites && this.#bytes < batchBytes) return;
    await this.commit(this.#committed, null);
  }

  /** The last commit has a `limit`, so that no scan sees old data before it is marked as stale. */
  async commit(
    { position, lastRead }: Pick<Contents, "position" | "lastRead">,
    limit: AgeLimit | null,
  ): Promise<void> {
    this.#signal.throwIfAborted();
    const releases = Object.fromEntries(this.#releases);
    const contents: Contents = { position, advisories: this.#advisories, releases, lastRead };
    // Readers cannot see a first load, so only its last transaction makes a revision.
    const change = position === null ? null : this.#change();
    await writeWithLease(this.#store, this.#lease, async (transaction) => {
      for (const { key, value } of this.#writes) {
        if (value === null) transaction.delete(key);
        else transaction.put(key, value);
      }
      feedContents.put(transaction, this.#lease.ecosystem, contents);
      const hasRevision = limit !== null && (await putStaleDates(transaction, limit));
      if (change !== null && !hasRevision) await addRevision(transaction, change);
    });
    this.#committed = contents;
    this.#writes = [];
    this.#bytes = 0;
    this.#changed.clear();
  }

  #change(): Change | null {
    const before = Object.keys(this.#committed.releases);
    const isSameCoverage =
      this.#committed.position !== null &&
      before.length === this.#releases.size &&
      before.every((release) => this.#releases.has(release));
    if (!isSameCoverage) return { keys: null };
    const keys = [...new Set([...this.#changed].flat())];
    if (keys.length === 0) return null;
    return { keys: keys.join("").length > changeCharsMax ? null : keys };
  }
}

/** Only the first call has an effect, so a restart does not extend the grace. */
export async function beginGrace(store: Store, grace: Grace): Promise<void> {
  await commit(store, async (transaction) => {
    if (!(await ageGrace.has(transaction, null))) ageGrace.put(transaction, null, grace);
  });
}

/** Records which ecosystems are stale. The re-match then opens or closes the gaps of their images. */
export async function markStale(store: Store, limit: AgeLimit): Promise<void> {
  await commit(store, (transaction) => putStaleDates(transaction, limit));
}

/** Returns true if they changed, in which case it adds a revision that changes every report. */
async function putStaleDates(transaction: Transaction, limit: AgeLimit): Promise<boolean> {
  const { contents, stale, grace } = await readAges(transaction);
  const dates = nextStaleDates(contents, stale, limit, grace);
  if (dates === null) return false;
  staleEcosystems.put(transaction, null, { dates });
  await addRevision(transaction, { keys: null });
  return true;
}

async function addRevision(transaction: Transaction, change: Change): Promise<void> {
  const revision = (await readFeedRevision(transaction)) + 1;
  feedRevision.put(transaction, null, { revision });
  feedChanges.put(transaction, revision, change);
  if (revision > changesRetained) feedChanges.delete(transaction, revision - changesRetained);
}
