// Finds the unreferenced blobs that are waiting for their grace period, which a full disk cuts short.

import { type Env, ok } from "@sampan/env";
import type { Key, Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type BlobStore,
  cutoffMs,
  readAge,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { isBlobNeeded } from "../blobs/blob-uses.ts";
import type { Reclaimable } from "../damage/reclaimable.ts";
import { listUploadsOlder, type UploadPage } from "../uploads/uploads.ts";
import { findItems, linkName } from "./collection-items.store.ts";
import { addWork, listWork, type WorkItem, type WorkRow } from "./work-queue.ts";

/** A blob that was uploaded within this time may belong to a push whose manifest is still to come. */
const pushMsMax = 60 * 60_000;
/** A longer push keeps its first blobs, as long as its repository receives data this often. */
const pauseMsMax = 15 * 60_000;
const rowsPage = 64;

interface GarbageDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
}

export async function* listWaitingGarbage(
  env: Env,
  deps: GarbageDeps,
  signal: AbortSignal,
): AsyncGenerator<Reclaimable> {
  const { store } = deps;
  for (const stage of ["freed", "condemned", "linked"] as const) {
    const busy = stage === "linked" ? await findRunningPushes(env, deps, signal) : null;
    for await (const row of listRows(env, store, stage, signal)) {
      if (
        row.isUrgent ||
        (stage === "linked" && (await readAge(env.clock, store, [row.atMs])) < pushMsMax)
      )
        continue;
      const idle = row.items.filter((item) => item.kind !== "link" || !busy?.has(item.repository));
      const { items, bytes } = await withSnapshot(store, (reader) =>
        findGarbage(reader, { ...row, items: idle }),
      );
      if (bytes > 0) yield { bytes, remove: () => hasten(store, row.atMs, items) };
    }
  }
}

async function* listRows(
  env: Env,
  store: Store,
  stage: WorkRow["stage"],
  signal: AbortSignal,
): AsyncGenerator<WorkRow> {
  for (let after: Key | null | undefined = null; after !== undefined && !signal.aborted;) {
    const page: { after: Key | null; limit: number } = { after, limit: rowsPage };
    const rows = await withSnapshot(store, (reader) => listWork(reader, stage, page));
    yield* rows;
    after = rows[rowsPage - 1]?.key;
    await env.clock.sleep(0);
  }
}

/** Reads uploads before links, so that an upload that finishes meanwhile is seen as one or the other. */
async function findRunningPushes(
  env: Env,
  { store, blobs }: GarbageDeps,
  signal: AbortSignal,
): Promise<Set<RepositoryName>> {
  const sinceMs = cutoffMs(env.clock, pauseMsMax);
  const busy = new Set<RepositoryName>();
  let after: string | null = null;
  do {
    const range = { beforeMs: Number.POSITIVE_INFINITY, limit: rowsPage };
    const page: UploadPage = await withSnapshot(store, (at) =>
      listUploadsOlder(at, { ...range, after }),
    );
    for (const { repository, staged, location, startedMs } of page.uploads) {
      const modifiedMs = (staged ?? (await blobs.stat(location)))?.modifiedMs ?? startedMs;
      if (modifiedMs > sinceMs) busy.add(repository);
    }
    after = page.next;
  } while (after !== null && !signal.aborted);
  for await (const { atMs, items } of listRows(env, store, "linked", signal)) {
    for (const item of items) if (item.kind === "link" && atMs > sinceMs) busy.add(item.repository);
  }
  return busy;
}

async function findGarbage(
  reader: Reader,
  row: WorkRow,
): Promise<{ items: WorkItem[]; bytes: number }> {
  // A condemned blob has an item of its own beside those of its links.
  const listed = row.items.filter(
    ({ kind }) => kind === "blob" || (kind === "link" && row.stage !== "condemned"),
  );
  const found = await findItems(
    reader,
    listed.map((item) => ({ item, row })),
  );
  const items: WorkItem[] = [];
  let bytes = 0;
  for (const item of listed) {
    const { digest } = item;
    const [blob, uses] = [found.blobs.get(digest), found.uses.get(digest)];
    if (blob === undefined || uses === undefined) continue;
    // A condemned blob counts only for the row that marked it.
    if (blob.state.type !== "live" && blob.state.atTs !== row.startTs) continue;
    const isRenewed =
      item.kind === "link" && (found.links.get(linkName(item))?.linkedMs ?? 0) > row.atMs;
    const without = new Set(item.kind === "link" ? [item.repository] : []);
    if (isRenewed || (await isBlobNeeded(reader, uses, { digest, without }))) continue;
    items.push(item);
    bytes += blob.bytes;
  }
  return { items, bytes };
}

/** Both phases check the items again. The old `atMs` protects a link that a push has renewed since. */
async function hasten(store: Store, atMs: number, items: readonly WorkItem[]): Promise<boolean> {
  const queued = await runTransaction<null, never>(store, async (transaction) => {
    addWork(transaction, "freed", { atMs, items, isUrgent: true });
    return ok(null);
  });
  return queued.ok;
}
