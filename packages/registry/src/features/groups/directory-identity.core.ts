// Tells a replica of an LDAP directory from another directory with the same DNs. A replica copies the
// identifiers of the entries, and a new directory assigns its own.

import { type EntryIdentity, subjectsOf } from "../users/entry-identity.core.ts";

/** The entries of the domain and of the users' base, as far as they have a readable identifier. */
export type DirectoryIdentity = readonly EntryIdentity[];

/** Entries of earlier bases are remembered up to this number. */
const entriesMax = 16;

export function namesOf(directory: DirectoryIdentity): string[] {
  return directory.flatMap(({ ids }) => subjectsOf({ ids }));
}

/** Returns the entries to remember, and the name of the known directory if `seen` is another. */
export function compareDirectories(
  known: DirectoryIdentity,
  seen: DirectoryIdentity,
): { readonly entries: DirectoryIdentity; readonly replaced?: string | undefined } {
  const names = new Set(namesOf(known));
  const withSameDn = known.filter(({ dn }) => seen.some((entry) => entry.dn === dn));
  if (withSameDn.length > 0 && !namesOf(seen).some((name) => names.has(name)))
    return { entries: seen, replaced: namesOf(withSameDn)[0] };
  const added = seen.filter((entry) => namesOf([entry]).some((name) => !names.has(name)));
  return { entries: [...added, ...known].slice(0, entriesMax) };
}
