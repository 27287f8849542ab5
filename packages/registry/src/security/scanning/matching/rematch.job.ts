// Re-matches scanned images when the feed changes, without reading a layer. An image is skipped
// unless the advisories of one of its packages changed, or a rating that a finding could borrow.
// Otherwise only those packages, and the ones that already had findings, are matched again. Every
// process may do this at once: a summary is only ever replaced by a newer one, and a record that is
// current costs nothing more than its read.

import { type Env, errorCode, errorMessage, IoError, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { ScanError } from "@sampan/scanner/model";
import {
  type Loop,
  longRounds,
  loop,
  type Row,
  runTransaction,
  snapshotPerRead,
  withSnapshot,
} from "../../../base/index.ts";
import {
  type LayerList,
  layerLists,
  type ManifestOf,
  runningHolders,
  type ScanRecord,
  type ScanResult,
  scanRecords,
} from "../../../content/index.ts";
import { readChangedKeys, readFeedRevision } from "../../advisories/advisories.store.ts";
import { gapsOfScan } from "../coverage/gaps.core.ts";
import { mergeIndexSummaries } from "../reports/index-summaries.ts";
import { isInProgress, summarize } from "../scan.core.ts";
import type { Reports } from "../scan-services.ts";
import type { Inventories } from "./inventories.ts";
import { decodeKeyHashes, encodeKeyHashes, hashKey } from "./key-hashes.core.ts";
import { matchedRevision, readMatchedRevision } from "./matched-revision.store.ts";
import type { FeedView, Matcher } from "./matcher.ts";

export interface RematchDeps {
  readonly env: Env;
  readonly store: Store;
  readonly inventories: Inventories;
  readonly matcher: Matcher;
  readonly reports: Reports;
}

const pollMs = 1_000;
const pageRecords = 256;
/** A transaction writes about this much, and at least one image. */
const writeBytesMax = 1024 * 1024;

export function createRematchLoop(deps: RematchDeps): Loop {
  return loop({
    name: "update of scan summaries",
    effects: "none",
    everyMs: pollMs,
    ...longRounds,
    run: async (signal) => void (await rematch(deps, signal)),
  });
}

/** Brings all summaries up to the feed's revision. Returns the number of images that it matched. */
export async function rematch(deps: RematchDeps, signal: AbortSignal): Promise<number> {
  const { env, store } = deps;
  const [{ revision }, feedRevision] = await withSnapshot(store, (reader) =>
    Promise.all([readMatchedRevision(reader), readFeedRevision(reader)]),
  );
  if (revision === feedRevision) return 0;
  const startMs = env.clock.monotonic();
  const { matched, target } = await commit(store, async (transaction) => {
    const found = await readMatchedRevision(transaction);
    // This write conflicts with the scans that are committing; see `registerSummary`.
    matchedRevision.put(transaction, null, found);
    return { matched: found, target: await readFeedRevision(transaction) };
  });

  const pages = () =>
    scanRecords.pages(snapshotPerRead(store), scanRecords.range(), { limit: pageRecords, signal });
  let images = 0;
  const changesAt = createChangeReader();
  for await (const page of runningFirst(store, pages(), signal)) {
    const updates = await withSnapshot(store, (reader) => matchPage(deps, reader, page, changesAt));
    await storeUpdates(store, updates);
    images += updates.length;
  }
  for await (const page of pages()) {
    const indexes = page.filter(({ value }) => value.type === "index");
    const manifests = indexes.map(({ id }) => id);
    await mergeIndexSummaries(store, deps.reports, manifests).catch((error: unknown) => {
      if (!isDamage(error)) throw error;
      env.log.warn("cannot update the summary of an index", { error: errorMessage(error) });
    });
  }
  if (signal.aborted) return images;

  await commit(store, async (transaction) => {
    const found = await readMatchedRevision(transaction);
    const isOvertaken = found.setbacks !== matched.setbacks || found.revision !== matched.revision;
    if (!isOvertaken) matchedRevision.put(transaction, null, { ...found, revision: target });
  });
  const ms = Math.round(env.clock.monotonic() - startMs);
  if (images > 0) env.log.info("scan summaries updated", { revision: target, images, ms });
  return images;
}

/** The running images come twice, but their records are current the second time. */
async function* runningFirst(
  store: Store,
  all: AsyncIterable<Row<ManifestOf, ScanRecord>[]>,
  signal: AbortSignal,
): AsyncGenerator<Row<ManifestOf, ScanRecord>[]> {
  for await (const page of runningHolders(store, signal)) {
    for (const rest = page.flatMap((each) => each.images); rest.length > 0;) {
      const images = rest.splice(0, pageRecords);
      const records = await withSnapshot(store, (reader) => scanRecords.getMany(reader, images));
      yield images.flatMap((id, at) => (records[at] ? { id, value: records[at] } : []));
    }
  }
  yield* all;
}

async function commit<T>(store: Store, body: (transaction: Transaction) => Promise<T>): Promise<T> {
  const outcome = await runTransaction<T, never>(store, async (it) => ok(await body(it)));
  if (outcome.ok) return outcome.value;
  throw new IoError("io", `cannot commit a re-match: ${outcome.error.code}`);
}

const isDamage = (error: unknown): boolean =>
  error instanceof ScanError || errorCode(error) === "corrupt";

/** The hashes of the lookup keys that changed. */
type Changes = ReadonlySet<number> | "all";
type ChangeReader = (reader: Reader, revision: number) => Promise<Changes>;

/**
 * Returns the changes since the matched revision that the reader sees. During a re-match the feed
 * may change again, and an outdated scan may lower the matched revision.
 */
function createChangeReader(): ChangeReader {
  let last: { since: number; revision: number; changes: Changes } | undefined;
  return async (reader, revision) => {
    const since = (await readMatchedRevision(reader)).revision;
    if (last?.revision !== revision || last.since !== since) {
      const keys = await readChangedKeys(reader, since);
      const changes = keys === "all" ? keys : new Set(Array.from(keys, hashKey));
      last = { since, revision, changes };
    }
    return last.changes;
  };
}

interface Update {
  readonly image: ManifestOf;
  /** The feed revisions of the result that was read, and of the new one. */
  readonly from: number | null;
  readonly to: number;
  readonly outcome: Rematched | { readonly error: string };
}

interface Rematched {
  readonly result: ScanResult;
  readonly list: LayerList;
  readonly isListChanged: boolean;
}

async function matchPage(
  deps: RematchDeps,
  reader: Reader,
  page: readonly Row<ManifestOf, ScanRecord>[],
  changesAt: ChangeReader,
): Promise<Update[]> {
  const feed = await deps.matcher(reader);
  const changes = await changesAt(reader, feed.revision);
  const stale = page.flatMap(({ id: image, value: record }) => {
    const result = record.type === "image" ? record.result : null;
    const isStale = result !== null && (result.feedRevision ?? feed.revision) < feed.revision;
    return isStale ? [{ image, previous: result }] : [];
  });
  if (stale.length === 0) return [];
  const values = await reader.getMany(stale.map(({ image }) => layerLists.key(image)));
  const updates: Update[] = [];
  for (const [index, { image, previous }] of stale.entries()) {
    const value = values[index];
    if (!value) continue;
    const update = { image, from: previous.feedRevision, to: feed.revision };
    try {
      const list = layerLists.decode(value);
      const matched = await matchImage(deps.inventories, { reader, feed, changes }, list);
      if (matched === null) continue;
      const { summary, vulnerableHashes } = matched;
      const generatedMs = deps.env.clock.now();
      const outcome = {
        result: { ...previous, summary, feedRevision: feed.revision, generatedMs },
        list: { ...list, vulnerableHashes },
        isListChanged: vulnerableHashes !== list.vulnerableHashes,
      };
      updates.push({ ...update, outcome });
    } catch (error) {
      if (!isDamage(error)) throw error;
      const fields = { ...image, error: errorMessage(error) };
      deps.env.log.warn("cannot update the scan summary of an image; scan it again", fields);
      // The image exceeds a limit, so its old summary, which may be clean, must not remain.
      if (error instanceof ScanError)
        updates.push({ ...update, outcome: { error: error.message } });
    }
  }
  return updates;
}

/** Returns null if the changes do not concern the image. */
async function matchImage(
  inventories: Inventories,
  at: { readonly reader: Reader; readonly feed: FeedView; readonly changes: Changes },
  list: LayerList,
): Promise<(Pick<ScanResult, "summary"> & Pick<LayerList, "vulnerableHashes">) | null> {
  const { reader, feed, changes } = at;
  let only: ((lookupKey: string) => boolean) | undefined;
  if (changes !== "all") {
    // These include the keys of the ratings that the findings depend on.
    const vulnerable = decodeKeyHashes(list.vulnerableHashes);
    const changed = [...decodeKeyHashes(list.keyHashes), ...vulnerable].filter((hash) =>
      changes.has(hash),
    );
    if (changed.length === 0) return null;
    const wanted = new Set([...changed, ...vulnerable]);
    only = (lookupKey) => wanted.has(hashKey(lookupKey));
  }
  const inventory = await inventories.merge(reader, list.layers);
  const matched = await feed.match(inventory, only);
  return {
    summary: summarize(matched.findings, gapsOfScan(matched, inventory, list)),
    vulnerableHashes: encodeKeyHashes(matched.vulnerableKeys),
  };
}

async function storeUpdates(store: Store, updates: readonly Update[]): Promise<void> {
  let batch: Update[] = [];
  let bytes = 0;
  for (const [index, update] of updates.entries()) {
    batch.push(update);
    const list = "list" in update.outcome ? update.outcome.list : null;
    bytes +=
      list === null
        ? 0
        : list.keyHashes.length + list.vulnerableHashes.length + 150 * list.layers.length;
    if (bytes < writeBytesMax && index < updates.length - 1) continue;
    await commit(store, (transaction) => applyUpdates(transaction, batch));
    batch = [];
    bytes = 0;
  }
}

async function applyUpdates(transaction: Transaction, updates: readonly Update[]): Promise<void> {
  const images = updates.map(({ image }) => image);
  const records = await scanRecords.getMany(transaction, images);
  for (const [index, { image, from, to, outcome }] of updates.entries()) {
    const record = records[index];
    // The image may have been deleted, scanned again or re-matched by another process meanwhile.
    if (record?.type !== "image") continue;
    const stored = record.result?.feedRevision ?? null;
    if (stored === null || stored >= to) continue;
    if ("error" in outcome) {
      const failure = { status: "Error", message: outcome.error } as const;
      const state = isInProgress(record.status) ? record : { ...record, ...failure };
      scanRecords.put(transaction, image, { ...state, result: null });
      layerLists.delete(transaction, image);
      continue;
    }
    scanRecords.put(transaction, image, { ...record, result: outcome.result });
    // A result of another revision came with its own list, which does not fit the new summary.
    if (outcome.isListChanged || stored !== from) layerLists.put(transaction, image, outcome.list);
  }
}
