// The record of where an installation's blobs are, and of the claims that it has made on them. It
// describes one installation, so its key is among those that backups leave out.

import { err, errorCode, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { BlobLocation } from "../../blobs/blobs.ts";
import { checkBlobLocation } from "../../blobs/location.ts";
import { locationOwners } from "../../content/blobs/locations.ts";
import { single } from "../../meta/key-formats.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { json, table } from "../../meta/table.ts";

export interface BlobOwnership {
  /** The claims that this store has written or was about to write, newest first. */
  readonly claims: readonly string[];
  /** Null until the first claim has been written. */
  readonly current: CurrentClaim | null;
  /** Set if the record is damaged, which counts as knowing no claim. It is not stored. */
  readonly isDamaged?: true;
}

export interface CurrentClaim {
  readonly id: string;
  /** `s3://BUCKET/PREFIX` or `filesystem`. */
  readonly place: string;
  /** The owner that the bucket's `sampan.json` names. Null for the filesystem. */
  readonly owner: string | null;
  /** Identifies the physical store that made the claim. A copy of the store has another. */
  readonly fingerprint: string;
  /** PostgreSQL's timeline when the claim was made. Absent for other stores and older releases. */
  readonly timeline?: number;
  /** The addresses at which registries have used the database. Absent like `timeline`. */
  readonly databases?: readonly string[] | undefined;
  /** Set after a start at another address, where the database may be a physical clone. */
  readonly doubt?: CloneDoubt | undefined;
  /** Set once a start with `disconnected` has left the earlier claims to the original. */
  readonly isCopy?: true | undefined;
  /** False if the store predates this record and had no blobs that could confirm `place`. */
  readonly isConfirmed: boolean;
  /** The claim that was current when the fingerprint last changed. */
  readonly inherited: { readonly id: string; readonly fingerprint: string } | null;
}

export interface CloneDoubt {
  /** The new addresses. */
  readonly databases: readonly string[];
  /** The claims from before, which stay in the blob store because an original would hold them. */
  readonly claims: readonly string[];
  /** No blob is deleted before this time, or while there are such claims. */
  readonly untilMs: number;
}

/** Without it, the claims in a shared blob store count as foreign, so no blob is deleted there. */
export const blobOwnership = table({
  prefix: ["backup", 16],
  key: single,
  value: json<BlobOwnership>(),
  name: "the installation's claim on its blob store",
  repair: "delete",
});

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
    const { claims, current } = change(found);
    blobOwnership.put(transaction, null, { claims, current });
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
