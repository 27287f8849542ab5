// Reads and changes the record of the claims on the blob store (base/meta/blob-ownership.ts).

import { err, errorCode, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type BlobLocation,
  type BlobOwnership,
  blobOwnership,
  type CommitFailure,
  checkBlobLocation,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { locationOwners } from "../blobs/locations.ts";

export function readBlobOwnership(store: Store): Promise<BlobOwnership> {
  return withSnapshot(store, read);
}

/** Applies `change` only if the current claim is still `expected`. */
export function changeBlobOwnership(
  store: Store,
  expected: string | null,
  change: (ownership: BlobOwnership) => BlobOwnership,
): Promise<Result<null, CommitFailure | { readonly code: "changed" }>> {
  return runTransaction(store, async (transaction) => {
    const found = await read(transaction);
    if ((found.current?.id ?? null) !== expected) return err({ code: "changed" } as const);
    const { claims, current, left } = change(found);
    blobOwnership.put(transaction, null, { claims, current, left });
    return ok(null);
  });
}

/**
 * Returns the locations of committed content among the first `limit` locations. Locations are random,
 * so these are a fair sample.
 */
export async function sampleLocations(store: Store, limit: number): Promise<BlobLocation[]> {
  const rows = await withSnapshot(store, (reader) =>
    locationOwners.readable.scan(reader, locationOwners.range(), { limit }),
  );
  return rows.filter(({ value }) => value.type !== "upload").map(({ id }) => checkBlobLocation(id));
}

/** The start reads it before any repair is possible. A record of a newer release still throws. */
async function read(reader: Reader): Promise<BlobOwnership> {
  const none = { claims: [], current: null };
  try {
    return (await blobOwnership.get(reader, null)) ?? none;
  } catch (error) {
    if (errorCode(error) !== "corrupt") throw error;
    return { ...none, isDamaged: true };
  }
}
