// The record of where an installation's blobs are, and of the claims that it has made on them. It
// describes one installation, so its key is among those that backups leave out.

import type { Reader } from "@sampan/kv/txn";
import { single } from "./key-formats.ts";
import { json, table } from "./table.ts";

export interface BlobOwnership {
  /** The claims that this store has written or was about to write, newest first. */
  readonly claims: readonly string[];
  /** Null until the first claim has been written. */
  readonly current: CurrentClaim | null;
  readonly left?: LeftClaims | undefined;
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
  /** Release 0.6.0 kept the claims from before a new database address here. */
  readonly doubt?: { readonly claims: readonly string[] };
  /** False if the store predates this record and had no blobs that could confirm `place`. */
  readonly isConfirmed: boolean;
  /** The claim that was current when the fingerprint last changed. */
  readonly inherited: { readonly id: string; readonly fingerprint: string } | null;
}

/** The claims from before the verdict on copies. The original may hold them, so they count as foreign. */
export interface LeftClaims {
  readonly claims: readonly string[];
  /** An administrator has confirmed that this store is the original. */
  readonly isReleased?: true;
  /** When the released claims were removed. A running original then has some time to write a new one. */
  readonly removedMs?: number;
}

/** Without it, the claims in a shared blob store count as foreign, so no blob is deleted there. */
export const blobOwnership = table({
  prefix: ["backup", 16],
  key: single,
  value: json<BlobOwnership>(),
  name: "the installation's claim on its blob store",
  repair: "delete",
});

/** An unreadable record counts as none, because the claims then stop deletions by themselves. */
export function findBlobOwnership(reader: Reader): Promise<BlobOwnership | null> {
  return blobOwnership.readable.get(reader, null);
}
