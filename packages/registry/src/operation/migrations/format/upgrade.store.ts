// Migrates the records of an older release to the current format. Each step scans a key range in
// pages, one transaction per page. Steps are idempotent, so an interrupted migration starts over.
//
// The format record is `[version]`, or `[version, from]` while a migration from `from` is unfinished.
// The new version is written before the first step, so an older release refuses half-migrated
// records, and `from` is removed after the last step.
//
// Other processes of this release may write during the migration: they write the new records
// themselves.

import type { Result } from "@sampan/env";
import { ok } from "@sampan/env";
import type { Range, Store, Transaction } from "@sampan/kv/txn";
import { transactionKeysMax } from "@sampan/kv/txn";
import { putLookAlikeKeys, putUserNumber, userRecords } from "../../../access/index.ts";
import {
  type BlobStore,
  type CommitFailure,
  formatRecord,
  formatVersion,
  indexEvent,
  keyAfter,
  loggedEvents,
  projectRecords,
  putIsPublic,
  readEntry,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import {
  describeManifest,
  isListed,
  isSignatureTag,
  listTagsOf,
  manifestLinks,
  manifestOutlines,
  pullTimes,
  putPushTime,
} from "../../../content/index.ts";
import { optionalBlobSteps } from "./optional-blobs.store.ts";
import type { UpgradeStep } from "./step.store.ts";

const steps: readonly UpgradeStep[] = [
  {
    from: 1,
    name: "index artifacts by push time",
    table: manifestLinks,
    upgrade: addPushTime,
    rowKeysMax: 8,
  },
  { from: 1, name: "index events by project", table: loggedEvents, upgrade: addProjectEvent },
  { from: 1, name: "index users by ID", table: userRecords, upgrade: addUserNumber },
  { from: 1, name: "index public projects", table: projectRecords, upgrade: addPublicProject },
  ...optionalBlobSteps,
  {
    from: 2,
    name: "index look-alike user names",
    table: userRecords,
    upgrade: (transaction, _key, value) => putLookAlikeKeys(transaction, userRecords.decode(value)),
  },
];

const defaultRowKeysMax = 6;

export interface FormatChange {
  readonly from: number;
  readonly to: number;
  /** True if an earlier start began this migration, so some records may be migrated already. */
  readonly isResumed: boolean;
}

export interface UpgradeProgress {
  readonly name: string;
  /** Counted from 1. */
  readonly step: number;
  readonly steps: number;
  /** Rows that this step has scanned so far. */
  readonly rows: number;
  readonly isStepDone: boolean;
}

export interface UpgradeOptions {
  readonly blobs?: BlobStore | undefined;
  /** Awaited before the first write. If it throws, `upgrade` throws and has written nothing. */
  readonly beforeMigration?: ((migration: FormatChange) => Promise<void>) | undefined;
  /** Called after each page. */
  readonly onProgress?: (progress: UpgradeProgress) => void;
  /** Stops the migration between two pages: `upgrade` then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Returns the number of rows scanned, which is 0 if the records have the current format. */
export async function upgrade(
  store: Store,
  options: UpgradeOptions = {},
): Promise<Result<number, CommitFailure>> {
  const migration = await pendingMigration(store);
  if (migration === null) return ok(0);
  await options.beforeMigration?.(migration);
  const begun = await writeFormat(store, Uint8Array.of(formatVersion, migration.from));
  if (!begun.ok) return begun;

  const pending = steps.filter((step) => step.from >= migration.from);
  let rows = 0;
  for (const [index, step] of pending.entries()) {
    const position = { name: step.name, step: index + 1, steps: pending.length };
    const scanned = await runStep(store, step, options, (progress) =>
      options.onProgress?.({ ...position, ...progress }),
    );
    if (!scanned.ok) return scanned;
    rows += scanned.value;
  }
  const finished = await writeFormat(store, Uint8Array.of(formatVersion));
  return finished.ok ? ok(rows) : finished;
}

/** Returns null if the store is empty or needs no migration. */
export async function pendingMigration(store: Store): Promise<FormatChange | null> {
  return withSnapshot(store, async (snapshot) => {
    return migrationOf(await snapshot.get(formatRecord.key(null)));
  });
}

function migrationOf(formatRecord: Uint8Array | null): FormatChange | null {
  const [version = formatVersion, unfinishedFrom] = formatRecord ?? [];
  const from = unfinishedFrom ?? version;
  if (version > formatVersion || from === formatVersion) return null;
  return { from, to: formatVersion, isResumed: unfinishedFrom !== undefined };
}

/** Writes nothing if another process has finished the migration, or begun a newer one. */
function writeFormat(store: Store, record: Uint8Array): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const isPending = migrationOf(await transaction.get(formatRecord.key(null))) !== null;
    if (isPending) transaction.put(formatRecord.key(null), record);
    return ok(null);
  });
}

interface Page {
  readonly count: number;
  readonly last: Uint8Array | null;
}

async function runStep(
  store: Store,
  step: UpgradeStep,
  options: UpgradeOptions,
  report: (progress: Pick<UpgradeProgress, "rows" | "isStepDone">) => void,
): Promise<Result<number, CommitFailure>> {
  const deps = { blobs: options.blobs ?? null };
  const rowKeysMax = step.rowKeysMax ?? defaultRowKeysMax;
  const pageRows = Math.max(1, Math.floor(transactionKeysMax / rowKeysMax));
  let rows = 0;
  for (let after: Uint8Array | null = null; ;) {
    options.signal?.throwIfAborted();
    const all = step.table.range();
    const range: Range = after === null ? all : { ...all, start: keyAfter(after) };
    const page = await runTransaction<Page, never>(store, async (transaction) => {
      const entries = await transaction.scan(range, { limit: pageRows });
      for (const { key, value } of entries) await step.upgrade(transaction, key, value, deps);
      return ok({ count: entries.length, last: entries.at(-1)?.key ?? null });
    });
    if (!page.ok) return page;
    rows += page.value.count;
    const isStepDone = page.value.count < pageRows;
    report({ rows, isStepDone });
    if (isStepDone) return ok(rows);
    after = page.value.last;
  }
}

async function addPushTime(
  transaction: Transaction,
  key: Uint8Array,
  value: Uint8Array,
): Promise<void> {
  const { repository, digest } = manifestLinks.idOf(key);
  const outline = await manifestOutlines.readable.get(transaction, digest);
  const [tag = null] = await listTagsOf(transaction, repository, { digest, limit: 1 });
  // The old outline does not distinguish these signatures from images, but their tag does.
  const isSignature = tag !== null && isSignatureTag(tag);
  if (isSignature && outline !== null && !outline.isAccessory) {
    manifestOutlines.put(transaction, digest, { ...outline, isAccessory: true });
  }
  const isArtifact = outline !== null && !outline.isAccessory && !isSignature;
  if (isArtifact && (await isListed(transaction, { repository, digest }))) {
    const pull = await transaction.get(pullTimes.key({ repository, digest }));
    await putPushTime(transaction, { repository, digest, link: describeManifest(value), pull });
  }
  // Conflicts with a concurrent deletion of the manifest, which would orphan the new rows.
  await transaction.lock([key]);
}

function addProjectEvent(transaction: Transaction, key: Uint8Array, value: Uint8Array): void {
  indexEvent(transaction, readEntry(key, value));
}

/** Format 1 had only the first user, but an already upgraded process may have created more. */
async function addUserNumber(
  transaction: Transaction,
  _key: Uint8Array,
  value: Uint8Array,
): Promise<void> {
  await putUserNumber(transaction, userRecords.decode(value));
}

async function addPublicProject(
  transaction: Transaction,
  key: Uint8Array,
  value: Uint8Array,
): Promise<void> {
  const project = projectRecords.decode(value);
  if (!project.public) return;
  putIsPublic(transaction, project);
  // Conflicts with a concurrent update that makes the project private.
  await transaction.lock([key]);
}
