// Finds the unreferenced blobs that are waiting for their grace period, which a full disk cuts short.

import { type Env, ok } from "@sampan/env";
import type { Key, Reader, Store } from "@sampan/kv/txn";
import { isBlobNeeded } from "../../content/blobs/blob-uses.ts";
import { addWork, listWork, type WorkItem, type WorkRow } from "../../content/gc/work-queue.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Reclaimable } from "../storage/reclaimable.ts";
import { findItems, linkName } from "./collection-items.store.ts";

/** A blob that was uploaded within this time may belong to a push whose manifest is still to come. */
const pushMsMax = 60 * 60_000;
const rowsPage = 64;

export async function* listWaitingGarbage(
  env: Env,
  store: Store,
  signal: AbortSignal,
): AsyncGenerator<Reclaimable> {
  for (const stage of ["freed", "condemned", "linked"] as const) {
    for (let after: Key | null | undefined = null; after !== undefined && !signal.aborted; ) {
      const page: { after: Key | null; limit: number } = { after, limit: rowsPage };
      const rows = await withSnapshot(store, (reader) => listWork(reader, stage, page));
      for (const row of rows) {
        if (row.isUrgent || (stage === "linked" && env.clock.now() - row.atMs < pushMsMax))
          continue;
        const { items, bytes } = await withSnapshot(store, (reader) => findGarbage(reader, row));
        if (bytes > 0) yield { bytes, remove: () => hasten(store, row.atMs, items) };
      }
      after = rows[rowsPage - 1]?.key;
      await env.clock.sleep(0);
    }
  }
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
