// Purges again what lost commits had purged. The cut orders a purge after the store's own push, and the
// event log shows the pushes since, so no clock decides what is deleted.
//
// The purges are listed first. Requests then wait only for the repositories on the list (gate.ts).

import type { Env } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { describeManifest, manifestLinks } from "../../content/manifests/manifest-records.ts";
import { eventsAfter, loggedEvents, outboxRows } from "../../events/tables.ts";
import { readable } from "../../meta/record-bytes.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { deletionOf, keyOf, type Row } from "../journal/entries.core.ts";
import { type ComparisonDeps, openLostRows } from "./lost-rows.ts";
import { advance, hasPurgesLeft } from "./progress.store.ts";
import { isStored, purgeAgain } from "./purge.store.ts";
import { type Comparison, comparisons, lostPurges } from "./tables.store.ts";

export { lostPurgeActor } from "./purge.store.ts";

const purgesTogether = 32;
const eventsTogether = 256;

/** Returns the number of manifests that it has purged. It resumes an interrupted call. */
export async function applyLostPurges(
  env: Env,
  deps: ComparisonDeps,
  signal: AbortSignal,
): Promise<number> {
  const { store } = deps;
  const stored = await withSnapshot(store, (reader) => comparisons.get(reader, null));
  if (!hasPurgesLeft(stored)) return 0;
  let comparison =
    stored.phase === "finding" ? await listPurges(env, deps, stored, signal) : stored;
  for (let count = 0; ; ) {
    comparison = await dropPushedAgain(store, comparison);
    const page = await withSnapshot(store, (reader) =>
      lostPurges.scanIds(reader, lostPurges.range(), { limit: purgesTogether }),
    );
    for (const of of page) {
      signal.throwIfAborted();
      const row = await withSnapshot(store, (reader) => lostPurges.readable.get(reader, of));
      // With the time of the purge, these deletions hide nothing that happened after it from a rebuild.
      await purgeAgain(store, of, Math.min(env.clock.now(), row?.deletedMs ?? env.clock.now()));
      env.log.warn("purged an image again, because the metadata store had lost its purge", {
        ...of,
      });
    }
    count += page.length;
    comparison = await advance(store, comparison, async (transaction) => {
      for (const of of page) lostPurges.delete(transaction, of);
      return page.length < purgesTogether ? { phase: "comparing", after: "" } : {};
    });
    if (!hasPurgesLeft(comparison)) return count;
  }
}

async function listPurges(
  env: Env,
  deps: ComparisonDeps,
  comparison: Comparison,
  signal: AbortSignal,
): Promise<Comparison> {
  const lost = await openLostRows(deps, comparison.cut);
  for await (const page of lost.pages(comparison.after, unlessPushedAgain)) {
    signal.throwIfAborted();
    const purged = page.filter(isPurged);
    const last = purged.at(-1);
    if (last === undefined) continue;
    const found = await withSnapshot(deps.store, (reader) =>
      Promise.all(purged.map((row) => findPurge(reader, row))),
    );
    await advance(deps.store, comparison, async (transaction) => {
      for (const each of found) {
        if (each !== null) lostPurges.put(transaction, each.of, { deletedMs: each.deletedMs });
      }
      return { after: keyOf(last.entry) };
    });
  }
  if (lost.hasFaults())
    env.log.warn("a file of the journal is lost, so a lost purge may be missed");
  return advance(deps.store, comparison, async () => ({ phase: "purging" }));
}

const isPurged = ({ entry }: Row): boolean => deletionOf(entry)?.isPermanent === true;

/** A later branch may have had the manifest from older metadata, or from a new push. */
function unlessPushedAgain(earlier: Row, later: Row): Row {
  const lostDeletion = deletionOf(earlier.entry);
  const { entry } = later;
  if (lostDeletion?.isPermanent !== true) return later;
  if (entry.type === "manifest") return { ...later, entry: { ...entry, lostDeletion } };
  const isNews = entry.type === "deletion" && (entry.isPermanent || entry.arrivedMs !== undefined);
  return isNews ? later : earlier;
}

/** Returns null unless the store has the purged manifest. */
async function findPurge(reader: Reader, { entry }: Row) {
  const deletion = deletionOf(entry);
  if (deletion?.of.type !== "manifest") return null;
  const of = { repository: deletion.of.repository, digest: deletion.of.digest };
  if (entry.type === "manifest") {
    // The later branch has no new push if its manifest is the one that this store has from before.
    const link = await reader.get(manifestLinks.key(of));
    if (link === null || describeManifest(link).pushedMs !== entry.pushedMs) return null;
  }
  return (await isStored(reader, of)) ? { of, deletedMs: deletion.deletedMs } : null;
}

/**
 * Takes the manifests that were pushed since the cut off the list. Such a push did not wait at the gate: it
 * was a copy, reached an older release, or came before the loss was known. A restore is no new push.
 */
async function dropPushedAgain(store: Store, from: Comparison): Promise<Comparison> {
  const options = { limit: eventsTogether };
  let comparison = from;
  for (let hasMore = true; hasMore; ) {
    const { seq, cut } = comparison;
    comparison = await advance(store, comparison, async (transaction) => {
      const [waiting, logged] = await Promise.all([
        transaction.scan(outboxRows.range(), options),
        transaction.scan(eventsAfter(seq), options),
      ]);
      hasMore = logged.length === eventsTogether;
      for (const event of [
        ...waiting.map(({ value }) => readable(value, outboxRows.decode)),
        ...logged.map(({ value }) => readable(value, loggedEvents.decode)?.event),
      ]) {
        if (event?.type !== "artifact.pushed" || event.restored !== undefined) continue;
        if (!cut.unsequencedMs.includes(event.occurredMs)) lostPurges.delete(transaction, event);
      }
      const last = logged.at(-1);
      return last === undefined ? {} : { seq: loggedEvents.idOf(last.key) };
    });
  }
  return comparison;
}
