// In API V2, a transactional key begins with x. A transactional write to another key could add rows
// among the raw ones, or delete those. Release 0.6.0 stored such keys, so reads and restores allow them.
// So does the prewrite of a deletion, which writes nothing to the column family of the raw rows.

import { restoreSource } from "../../core/index.ts";
import { APIVersion, type Context } from "../../proto/kvrpcpb.ts";

const txnKeyMode = "x".charCodeAt(0);

/** Returns why a transactional request must not write the keys, or null if it may. */
export function foreignKeyError(
  context: Context | null,
  keys: readonly Uint8Array[],
): string | null {
  if (context?.apiVersion !== APIVersion.v2 || context.requestSource === restoreSource) return null;
  if (keys.every((key) => key[0] === txnKeyMode)) return null;
  return "a transactional key lacks API V2's keyspace prefix, which is x and the keyspace ID";
}
