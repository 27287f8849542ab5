// The tokens that the provider issued for each person.
//
// A grant is written only after the provider has authenticated the person, or by an import. A
// refresh token may be valid only once, so a process takes the grant's lease before it uses the token.

import { err, isDueAt, ok, type Result } from "@sampan/env";
import type { Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import { computeDigest, type Digest } from "@sampan/oci/model";
import { type CommitFailure, digest, json, runTransaction, table } from "../../base/index.ts";

export interface GrantId {
  readonly issuer: string;
  readonly subject: string;
}

export interface Grant extends GrantId {
  /** The encrypted tokens and claims. */
  readonly sealed: string;
  /** When the provider issued the tokens, in milliseconds since the epoch. */
  readonly issuedMs: number;
  readonly lease: Lease | null;
  /** The tokens came from another registry, and have not been refreshed here. */
  readonly imported?: boolean;
}

export interface Lease {
  readonly id: string;
  readonly untilMs: number;
}

export const oidcGrants = table({
  prefix: ["oidc", 1],
  key: digest,
  value: json<Grant>(),
  name: "the OIDC tokens",
  // A user without a grant is not confirmed until the next sign-in.
  repair: "delete",
});

function digestOf({ issuer, subject }: GrantId): Digest {
  return computeDigest(Buffer.from(JSON.stringify([issuer, subject])));
}

export function findGrant(reader: Reader, id: GrantId): Promise<Grant | null> {
  return oidcGrants.get(reader, digestOf(id));
}

/** Stores the grant of a new sign-in. It ends any lease, so an older refresh cannot overwrite it. */
export function putGrant(
  store: Store,
  grant: Omit<Grant, "lease">,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    oidcGrants.put(transaction, digestOf(grant), { ...grant, lease: null });
    return ok(null);
  });
}

/** Stores an imported grant, unless the registry has its own or is refreshing the previous one. */
export async function importGrant(transaction: Transaction, grant: Grant): Promise<void> {
  const current = await findGrant(transaction, grant);
  if (current !== null && (!current.imported || current.lease !== null)) return;
  oidcGrants.put(transaction, digestOf(grant), grant);
}

/** Names the purpose for which a grant's tokens are encrypted, which binds them to the person. */
export function grantPurpose({ issuer, subject }: GrantId): string {
  return `grant ${JSON.stringify([issuer, subject])}`;
}

/** Deletes the grant `from`, and stores `to` unless a sign-in has stored a newer grant in its place. */
export async function moveGrant(
  transaction: Transaction,
  from: GrantId,
  to: Grant | null,
): Promise<void> {
  oidcGrants.delete(transaction, digestOf(from));
  if (to === null) return;
  const other = await findGrant(transaction, to);
  if (other !== null && other.issuedMs >= to.issuedMs) return;
  oidcGrants.put(transaction, digestOf(to), { ...to, lease: null });
}

export async function countGrants(reader: Snapshot): Promise<number> {
  return (await reader.count(oidcGrants.range(), { skip: 0, limit: 0 })).total;
}

const deletedTogetherMax = 1_000;

/** Deletes all grants, in pages. The provider is not told. */
export async function deleteGrants(store: Store): Promise<Result<null, CommitFailure>> {
  for (;;) {
    const deleted = await runTransaction<number, never>(store, async (transaction) => {
      const page = { limit: deletedTogetherMax, keysOnly: true };
      const entries = await transaction.scan(oidcGrants.range(), page);
      for (const { key } of entries) transaction.delete(key);
      return ok(entries.length);
    });
    if (!deleted.ok) return deleted;
    if (deleted.value < deletedTogetherMax) return ok(null);
  }
}

type LeaseFailure = { readonly code: "grant-unknown" | "leased" };

export function leaseGrant(
  store: Store,
  id: GrantId,
  { lease, nowMs }: { readonly lease: Lease; readonly nowMs: number },
): Promise<Result<Grant, LeaseFailure | CommitFailure>> {
  return runTransaction<Grant, LeaseFailure>(store, async (transaction) => {
    const grant = await findGrant(transaction, id);
    if (grant === null) return err({ code: "grant-unknown" });
    const held = grant.lease;
    if (
      held !== null &&
      held.id !== lease.id &&
      !isDueAt(held.untilMs, lease.untilMs - nowMs, nowMs)
    ) {
      return err({ code: "leased" });
    }
    const leased = { ...grant, lease };
    oidcGrants.put(transaction, digestOf(id), leased);
    return ok(leased);
  });
}

/**
 * Changes a grant, or deletes it if `change` is null. Does nothing if a sign-in or another process
 * has replaced the lease of `grant`, or the grant itself if it had no lease.
 */
export function changeGrant(
  store: Store,
  grant: Grant,
  change: Partial<Omit<Grant, keyof GrantId>> | null,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const current = await findGrant(transaction, grant);
    if (current === null || current.lease?.id !== grant.lease?.id) return ok(null);
    if (grant.lease === null && current.sealed !== grant.sealed) return ok(null);
    if (change === null) oidcGrants.delete(transaction, digestOf(grant));
    else oidcGrants.put(transaction, digestOf(grant), { ...current, ...change });
    return ok(null);
  });
}
