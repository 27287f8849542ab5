// Decides whether a directory entry is the one that an account belongs to. What Sampan can read of an
// entry depends on the search account, so an account remembers every identifier that was ever readable.

import { normalizeDn } from "../../base/index.ts";

/**
 * The identifiers that OpenLDAP, Active Directory, FreeIPA and 389 Directory Server assign. The
 * standard one (RFC 4530) comes first, because a server that has it may let users write the others.
 */
export const idAttributes = ["entryUUID", "objectGUID", "ipaUniqueID", "nsUniqueId"] as const;
export type IdAttribute = (typeof idAttributes)[number];

/** What is known to identify an entry. The property names are stored names. */
export interface EntryIdentity {
  /** The values in hex. */
  readonly ids: Readonly<Partial<Record<IdAttribute, string>>>;
  /** Normalized. Absent if only a release before 0.4.0 has seen the entry. */
  readonly dn?: string;
  /** The entry's `createTimestamp`, in milliseconds since the epoch. */
  readonly createdMs?: number;
}

export function comparableDn(dn: string): string {
  return normalizeDn(dn) ?? dn.toLowerCase();
}

/** Returns `ATTRIBUTE:HEX` for each identifier, the most reliable first, and then `dn:DN`. */
export function subjectsOf({ ids, dn }: EntryIdentity): string[] {
  const subjects = idAttributes.flatMap((name) => (ids[name] ? [`${name}:${ids[name]}`] : []));
  return dn === undefined ? subjects : [...subjects, `dn:${dn}`];
}

interface Names {
  readonly name: string;
  readonly realName: string;
}

export interface Account extends Names {
  readonly createdMs: number;
  readonly external: {
    readonly subject: string;
    readonly confirmedMs: number;
    readonly removed?: true;
    readonly entry?: EntryIdentity;
  };
}

/** An account that has not been confirmed since release 0.3.0 has only its subject. */
export function knownIdentity({
  subject,
  entry,
}: Pick<Account["external"], "subject" | "entry">): EntryIdentity {
  if (entry !== undefined) return entry;
  const attribute = idAttributes.find((name) => subject.startsWith(`${name}:`));
  if (attribute === undefined) return { ids: {}, dn: comparableDn(subject.slice("dn:".length)) };
  return { ids: { [attribute]: subject.slice(attribute.length + 1) } };
}

export function mergeIdentities(known: EntryIdentity, seen: EntryIdentity): EntryIdentity {
  return { ...known, ...seen, ids: { ...known.ids, ...seen.ids } };
}

/** The most reliable identifier that both have decides. Names and DNs count only if there is none. */
export function isEntryOf(account: Account, seen: EntryIdentity, names: Names): boolean {
  const known = knownIdentity(account.external);
  const shared = idAttributes.find((name) => known.ids[name] && seen.ids[name]);
  if (shared !== undefined) return known.ids[shared] === seen.ids[shared];

  const isSameDn = known.dn === seen.dn;
  const hasSameNames =
    folded(account.name) === folded(names.name) &&
    folded(account.realName) === folded(names.realName);
  if (known.createdMs !== undefined && seen.createdMs !== undefined) {
    return known.createdMs === seen.createdMs && (isSameDn || hasSameNames);
  }
  if (known.dn === undefined ? !hasSameNames : !isSameDn) return false;
  // The account's own entry existed when it was last confirmed.
  const { confirmedMs, removed } = account.external;
  if (seen.createdMs !== undefined)
    return seen.createdMs <= Math.max(confirmedMs, account.createdMs);
  // An entry that was missing may have been replaced. A directory that never shows more than the DN
  // cannot tell that from a user who was enabled again.
  return removed !== true || Object.keys({ ...known.ids, ...seen.ids }).length === 0;
}

function folded(text: string): string {
  return text.normalize("NFC").toLowerCase();
}
