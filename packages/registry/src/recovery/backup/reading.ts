// Reads the records, files and blobs of a backup whose hold exists.

import type { BackupLookup, BlobItem, FileItem, Item } from "@sampan/backup/source";
import { type Env, errorCode, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { memoryBudget } from "@sampan/env/memory";
import type { Entry, LongSnapshots, Reader, Store } from "@sampan/kv/txn";
import { computeDigest, type Digest, digestAlgorithm, parseDigest } from "@sampan/oci/model";
import { readMasterId, revalidateMs } from "../../access/index.ts";
import {
  type ApiBackupOrigin,
  type ApiBackupSchedule,
  type BlobLocation,
  type BlobStore,
  formatVersion,
  hasRows,
  isStoreFailure,
  keyAfter,
  masterKeysOf,
  millisecondsOf,
  parseBlobLocation,
  readable,
  readConfiguration,
  readReasonToWait,
  streamBlobBody,
  under,
  waitingText,
  withSnapshot,
} from "../../base/index.ts";
import {
  blobRecords,
  findDenial,
  findStored,
  manifestContents,
  referenceRows,
  reportSuspect,
} from "../../content/index.ts";
import { hasPrefix, isBackedUp } from "./backed-up.store.ts";
import { hasHold, holdRenewMs, lapsedMessage } from "./holds.store.ts";
import { readIds } from "./origin.store.ts";

/** What only the server knows. */
export interface BackupHost {
  /** Returns undefined if this process makes no scheduled backups. */
  readSchedule?(): Promise<ApiBackupSchedule | undefined>;
  /** Makes this process's schedule read its shared state now. */
  wakeSchedule?(): void;
  /** Opens the destination of the scheduled backups, if there is one. The caller closes it. */
  openLookup?(): Promise<BackupLookup | undefined>;
  /** Returns the files of the data directory that belong in a backup. */
  readFiles(): Promise<readonly FileItem[]>;
  /** `s3://BUCKET/PREFIX`, or null if the blobs are files. */
  readonly blobLocation: string | null;
}

export interface BackupDeps {
  /** Without long snapshots, the records must be read within the life of an ordinary one. */
  readonly store: Store & Partial<LongSnapshots>;
  readonly blobs: BlobStore;
  readonly host?: BackupHost | undefined;
  /** Writes what this process has buffered in memory. */
  readonly flush?: () => Promise<void>;
  readonly version: string;
}

export interface Reading {
  readonly origin: ApiBackupOrigin;
  /** May be called once. Closes the reading when it ends. */
  items(): AsyncGenerator<Item[]>;
  /** Releases the snapshot. Idempotent. */
  close(): void;
}

/** The number of records in a page adapts to stay near `pageBytes`, because some are large. */
const pageRecordsFirst = 64;
const pageRecordsMax = 256;
const pageBytes = 1024 * 1024;
/** A valid location that no blob has. */
const nowhere = "00/00000000-0000-0000-0000-000000000000";

/** Fixes the backup's point in time. Throws `IoError` with the code `lapsed` without the hold. */
export async function openReading(env: Env, deps: BackupDeps, id: string): Promise<Reading> {
  const { store } = deps;
  await awaitLastWrites(env, store);
  await deps.flush?.();
  const files = [...((await deps.host?.readFiles()) ?? [])];
  const snapshot = await (store.longSnapshot?.() ?? store.snapshot());
  const closed = new AbortController();
  let hasLapsed = false;

  function close(): void {
    closed.abort();
    snapshot.release();
  }

  /** A reader that has stalled or gone must not retain old versions for longer than its hold. */
  async function closeAfterHold(): Promise<void> {
    while (await sleepUnlessAborted(env.clock, holdRenewMs, closed.signal)) {
      try {
        hasLapsed = !(await withSnapshot(store, (reader) => hasHold(reader, id)));
        if (hasLapsed) close();
      } catch (error) {
        if (!isStoreFailure(error)) close();
      }
    }
  }

  async function* items(): AsyncGenerator<Item[]> {
    try {
      if (files.length > 0) yield files;
      yield* readRecords(env, snapshot, deps.blobs);
      await withSnapshot(store, (reader) => checkHold(reader, id));
    } catch (error) {
      throw hasLapsed ? lapsed(id) : error;
    } finally {
      close();
    }
  }

  try {
    await checkHold(snapshot, id);
    const masterKey = await readMasterId(snapshot);
    const masterKeysInFile = (await masterKeysOf(store).list()).map((key) => key.id);
    const origin: ApiBackupOrigin = {
      kind: "registry",
      ...(await readIds(snapshot)),
      ...(masterKey !== null && { masterKey, masterKeysInFile }),
      version: deps.version,
      recordFormat: formatVersion,
      timestamp: String(snapshot.startTs),
      timeMs: millisecondsOf(snapshot.startTs),
    };
    void closeAfterHold();
    return { origin, items, close };
  } catch (error) {
    close();
    throw error;
  }
}

/**
 * A backup of a read-only registry may be its last. The mode may have just been turned on, so this
 * waits until every registry has noticed it and the transactions that began before have ended.
 */
async function awaitLastWrites(env: Env, store: Store): Promise<void> {
  if (!(await withSnapshot(store, readConfiguration)).read_only) return;
  await env.clock.sleep(revalidateMs);
  await store.outlive();
}

async function* readRecords(env: Env, snapshot: Reader, blobs: BlobStore): AsyncGenerator<Item[]> {
  // The size of each page depends on the last, so this is not `scanPages`.
  let range = under("S");
  for (let limit = pageRecordsFirst; ;) {
    const entries = await snapshot.scan(range, { limit });
    const items: Item[] = [];
    for (const entry of entries.filter(isBackedUp)) {
      items.push({ type: "record", key: entry.key, value: entry.value });
      if (!mayNameBlob(entry)) continue;
      const blob = await blobOf(entry, snapshot, blobs);
      if (blob !== null) items.push(blob);
    }
    if (items.length > 0) yield items;
    const last = entries.at(-1);
    if (last === undefined || entries.length < limit) return;
    range = { start: keyAfter(last.key), end: range.end };
    const bytes = entries.reduce((sum, { value }) => sum + value.byteLength, 0);
    limit = Math.min(Math.ceil((limit * pageBytes) / bytes), limit * 2, pageRecordsMax);
    // Yield to requests between two pages.
    await env.clock.sleep(0);
  }
}

function mayNameBlob({ key }: Entry): boolean {
  return hasPrefix(key, blobRecords.prefix) || hasPrefix(key, manifestContents.prefix);
}

/** Condemned content is included, because a push can still revive it. */
async function blobOf(
  { key, value }: Entry,
  reader: Reader,
  blobs: BlobStore,
): Promise<BlobItem | null> {
  const isBlob = hasPrefix(key, blobRecords.prefix);
  const digest = (isBlob ? blobRecords : manifestContents).idOf(key);
  if (isBlob) {
    const blob = readable(value, blobRecords.decode);
    if (blob === null) return lostBlobOf(reader, digest, "blob");
    return { type: "blob", digest, bytes: blob.bytes, location: blob.location };
  }
  const content = readable(value, manifestContents.decode)?.content;
  if (content?.type !== "location") {
    const isIntact = content && computeDigest(content.bytes, digestAlgorithm(digest)) === digest;
    return isIntact ? null : lostBlobOf(reader, digest, "content");
  }
  // A manifest's record has no size. If its bytes are lost, reading them reports that.
  const bytes = (await blobs.stat(content.location))?.bytes ?? 0;
  return { type: "blob", digest, bytes, location: content.location };
}

/** Lists the content of a damaged record, if it is in use, so that pruning keeps its last good copy. */
async function lostBlobOf(
  reader: Reader,
  digest: Digest,
  kind: "blob" | "content",
): Promise<BlobItem | null> {
  const isUsed = await hasRows(reader, referenceRows.range({ digest, kind }));
  return isUsed ? { type: "blob", digest, bytes: 0, location: nowhere } : null;
}

/**
 * Throws `IoError` with the code `lapsed` or `not-found`. If a push has replaced the listed copy,
 * this reads the new one, since the old one may be damaged.
 */
export async function readHeldBlob(
  env: Env,
  { store, blobs }: BackupDeps,
  id: string,
  blob: Omit<BlobItem, "type"> & { readonly verify?: boolean },
): Promise<AsyncIterable<Uint8Array>> {
  const digest = parseDigest(blob.digest);
  const report = async (depth: "size" | "digest") =>
    digest.ok && (await reportSuspect(env, { store, blobs }, digest.value, depth));
  const lost = () =>
    new IoError(
      "not-found",
      `blob ${blob.digest} is missing from the blob store or damaged; ` +
        "run sampan store check, then push it again or delete its images, also from the recycle bin",
    );
  async function* stream(location: BlobLocation): AsyncGenerator<Uint8Array> {
    try {
      yield* streamBlobBody(blobs.body(location, { start: 0, end: blob.bytes }), memoryBudget(env));
    } catch (error) {
      throw errorCode(error) !== "unavailable" && (await report("digest")) ? lost() : error;
    }
  }

  const records = await withSnapshot(store, async (reader) => {
    await checkHold(reader, id);
    return digest.ok ? findStored(reader, digest.value) : [];
  });
  const isMarked = records.length > 0 && records.every(({ isDamaged }) => isDamaged);
  if ((isMarked || blob.verify) && (await report(isMarked ? "size" : "digest"))) throw lost();
  const current = records.map(({ content, isDamaged }) =>
    content.type === "location" && !isDamaged ? content.location : null,
  );
  for (const location of new Set([...current, parseBlobLocation(blob.location)])) {
    if (location === null) continue;
    // One archived or locked blob must not stop the backup of all others.
    const denial = await findDenial(blobs, location);
    if (denial !== null) {
      await report("digest");
      throw new IoError("not-found", `blob ${blob.digest} cannot be read: ${denial}`);
    }
    if ((await blobs.stat(location))?.bytes === blob.bytes) return stream(location);
  }
  // A hold that lapsed just now must not be reported as lost data.
  await withSnapshot(store, (reader) => checkHold(reader, id));
  await report("size");
  throw lost();
}

/** Returns null unless old backups may be all that has lost content, or may be another registry's. */
export async function whyPruningWaits(store: Store): Promise<string | null> {
  const reason = await withSnapshot(store, (reader) => readReasonToWait(reader, "prunes-backups"));
  return reason && waitingText(reason);
}

async function checkHold(reader: Reader, id: string): Promise<void> {
  if (!(await hasHold(reader, id))) throw lapsed(id);
}

function lapsed(id: string): IoError {
  return new IoError("lapsed", lapsedMessage(id));
}
