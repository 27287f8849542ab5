// Decides whether the LDAP directory that has answered is the one that the groups belong to.

import type { Store } from "@sampan/kv/txn";
import {
  compareTopEntries,
  hasSameServers,
  type KnownDirectory,
  type SeenDirectory,
  type Verdict,
} from "../../groups/directory-identity.core.ts";
import { isInScope } from "../../ldap/settings.core.ts";
import { type EntryIdentity, knownIdentity, subjectsOf } from "../../users/entry-identity.core.ts";
import { scanExternalUsers } from "../../users/external-users.store.ts";
import type { ExternalUser } from "../../users/users.store.ts";
import type { ExternalProfile, LoginProvider } from "./login-provider.ts";

/** Of the first `scannedMax` accounts, the `askedMax` most recently confirmed are looked up. */
const scannedMax = 2_000;
const askedMax = 20;

interface Evidence {
  readonly baseDn: string;
  readonly profile: ExternalProfile;
  /** Returns the account of the profile, if it has one. */
  findOwn(): Promise<ExternalUser | null>;
  /** Searches from `dn` instead of the users' base, if it is given. */
  recheck(user: ExternalUser, dn?: string): ReturnType<LoginProvider["recheck"]>;
}

/** Returns "undecided" only if the directory stops answering. */
export async function judgeDirectory(
  store: Store,
  known: KnownDirectory,
  seen: SeenDirectory,
  { baseDn, profile, findOwn, recheck }: Evidence,
): Promise<Verdict> {
  const byTop = compareTopEntries(known, seen);
  if (byTop !== "undecided") return byTop;
  const looksUnchanged = known.entries.length === 0 && hasSameServers(known, seen);
  const own = await findOwn();
  if (own !== null && isConfirmedBy(known, own)) {
    if (isProof(own, profile) || (looksUnchanged && !canProve(own))) return "same";
  }
  const accounts = await accountsToAsk(store, known);
  for (const account of accounts) {
    const { dn = baseDn } = knownIdentity(account.external);
    const isInBase = isInScope(dn, baseDn, "sub");
    const found = await recheck(account, isInBase ? undefined : dn);
    // Another directory may refuse a search under an earlier base for ever.
    if (found.status === "unavailable" && isInBase) return "undecided";
    if (found.status === "active" && isProof(account, found.profile)) return "same";
  }
  return accounts.length === 0 && looksUnchanged ? "same" : "other";
}

/** Removed accounts are included, because rechecks against another directory remove them all. */
async function accountsToAsk(store: Store, known: KnownDirectory): Promise<ExternalUser[]> {
  const accounts: ExternalUser[] = [];
  for await (const user of scanExternalUsers(store, "ldap")) {
    if (isConfirmedBy(known, user) && accounts.push(user) === scannedMax) break;
  }
  const rank = ({ external }: ExternalUser) => (external.removed ? 0 : external.confirmedMs);
  return accounts
    .filter(canProve)
    .sort((one, other) => rank(other) - rank(one))
    .slice(0, askedMax);
}

function isConfirmedBy({ sinceMs = 0 }: KnownDirectory, user: ExternalUser): boolean {
  return Math.max(user.createdMs, user.external.removed ? 0 : user.external.confirmedMs) >= sinceMs;
}

/** Returns the values that a replica copies and another directory would assign differently. */
function marksOf({ ids, createdMs }: EntryIdentity): (string | number)[] {
  return [...subjectsOf({ ids }), ...(createdMs === undefined ? [] : [createdMs])];
}

function canProve({ external }: ExternalUser): boolean {
  return marksOf(knownIdentity(external)).length > 0;
}

function isProof({ external }: ExternalUser, { entry }: ExternalProfile): boolean {
  const marks = marksOf(knownIdentity(external));
  return entry !== undefined && marksOf(entry).some((mark) => marks.includes(mark));
}
