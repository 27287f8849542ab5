// Keeps a lost purge from being repeated on an image that has been pushed again.

import type { Transaction } from "@sampan/kv/txn";
import { readable } from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import type { WithOrigin } from "../manifests/push-origin.ts";
import { comparisons, hasPurgesLeft, lostPurges } from "./lost-purges.store.ts";

/**
 * Runs in the transaction of a push, which has read the record of the `comparison`. Returns true if the push
 * needs an event even if it changes nothing: the list may be unfinished, and only an event can correct it.
 */
export async function sparePush(
  transaction: Transaction,
  push: ManifestOf & WithOrigin,
  comparison: Uint8Array | null,
): Promise<boolean> {
  if (!hasPurgesLeft(readable(comparison, comparisons.decode))) return false;
  // The others only use what the stale store has.
  const { type = "client" } = push.origin ?? {};
  if (type !== "client" && type !== "replication" && type !== "copy") return false;
  // This write conflicts with a concurrent listing too.
  lostPurges.delete(transaction, push);
  await spare(transaction, push);
  return true;
}

/** Takes a manifest off the list, with its children, whose push a client skips if it finds them. */
export async function spare(transaction: Transaction, of: ManifestOf): Promise<void> {
  const { repository } = of;
  for (let level = [of.digest]; level.length > 0;) {
    const ids = level.map((digest) => ({ repository, digest }));
    const [listed, outlines] = await Promise.all([
      lostPurges.existing(transaction, ids, (id) => id),
      manifestOutlines.readable.getMany(transaction, level),
    ]);
    for (const id of listed) lostPurges.delete(transaction, id);
    const children = outlines.flatMap((outline) => outline?.children ?? []);
    level = [...new Set(children)];
  }
}
