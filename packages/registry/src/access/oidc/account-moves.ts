// Moves accounts and groups to a provider's new URL. Only an administrator starts a move, because nothing
// else proves that a subject at the new URL is the same person as at the old one.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type ApiOidcMoveResult,
  type CommitFailure,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import type { ExternalProfile } from "../auth/external/login-provider.ts";
import { moveGroups } from "../groups/group-issuers.store.ts";
import {
  changeIssuer,
  findExternalUser,
  isSamePerson,
  scanExternalUsers,
} from "../users/external-users.store.ts";
import type { ExternalUser } from "../users/users.store.ts";
import { findGrant, type Grant, type GrantId, grantPurpose, moveGrant } from "./grants.store.ts";
import { openJson, sealJson } from "./sealed-json.ts";

/** Further conflicts are only counted. */
const conflictsListedMax = 100;

export interface Move {
  readonly from: string;
  readonly to: string;
  readonly isDryRun: boolean;
  readonly isGroupsOnly: boolean;
  readonly actor: string;
}

export async function countAccountsByIssuer(store: Store): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for await (const { external } of scanExternalUsers(store, "oidc")) {
    counts.set(external.issuer, (counts.get(external.issuer) ?? 0) + 1);
  }
  return counts;
}

/**
 * Returns the account that a person without one at the current issuer seems to have at another, or
 * null. The result only keeps the person from creating a second account; it never grants access.
 */
export async function findUnmovedAccount(
  store: Store,
  profile: ExternalProfile,
): Promise<ExternalUser | null> {
  for await (const user of scanExternalUsers(store, "oidc")) {
    if (user.external.subject === profile.subject && isSamePerson(user, profile)) return user;
  }
  return null;
}

/**
 * Moves each account in one transaction with its grant, so an interrupted move can be repeated. An
 * account stays if its subject already has one at the new issuer.
 */
export async function moveAccounts(
  env: Env,
  store: Store,
  move: Move,
): Promise<Result<ApiOidcMoveResult, CommitFailure>> {
  // The groups go first, so that no recheck of a moved account drops them.
  const groups = await moveGroups(store, move, { actor: move.actor, nowMs: env.clock.now() });
  if (!groups.ok) return groups;
  const counts = { moved: 0, skipped: 0, groups: groups.value };
  const conflicts: ApiOidcMoveResult["conflicts"] = [];
  for await (const user of move.isGroupsOnly ? [] : scanExternalUsers(store, "oidc")) {
    if (user.external.issuer !== move.from) continue;
    const other = await moveAccount(env, store, user, move);
    if (!other.ok) return other;
    counts[other.value === null ? "moved" : "skipped"] += 1;
    if (other.value !== null && conflicts.length < conflictsListedMax) {
      conflicts.push({ username: user.name, new_username: other.value.name });
    }
  }
  return ok({ from: move.from, to: move.to, ...counts, conflicts });
}

/** Returns the account that is in the way, or null. */
async function moveAccount(
  env: Env,
  store: Store,
  { external: from }: ExternalUser,
  { to: issuer, isDryRun, actor }: Move,
): Promise<Result<ExternalUser | null, CommitFailure>> {
  const to = { provider: from.provider, issuer, subject: from.subject };
  if (isDryRun) return ok(await withSnapshot(store, (reader) => findExternalUser(reader, to)));
  const grant = await resealGrant(env, store, from, issuer);
  if (!grant.ok) return grant;
  return runTransaction<ExternalUser | null, never>(store, async (transaction) => {
    const user = await findExternalUser(transaction, from);
    if (user === null) return ok(null);
    const other = await findExternalUser(transaction, to);
    if (other !== null) return ok(other);
    changeIssuer(transaction, user, { issuer, actor, nowMs: env.clock.now() });
    await moveGrant(transaction, from, grant.value);
    return ok(null);
  });
}

/** Returns the grant as it is stored for the new issuer, or null if there is no readable one. */
async function resealGrant(
  env: Env,
  store: Store,
  from: GrantId,
  issuer: string,
): Promise<Result<Grant | null, CommitFailure>> {
  const grant = await withSnapshot(store, (reader) => findGrant(reader, from));
  const secrets = grant && (await openJson<object>(store, grantPurpose(grant), grant.sealed));
  if (grant === null || secrets === null) return ok(null);
  const moved = { ...grant, issuer };
  const sealed = await sealJson({ env, store }, grantPurpose(moved), secrets);
  return sealed.ok ? ok({ ...moved, sealed: sealed.value }) : sealed;
}
