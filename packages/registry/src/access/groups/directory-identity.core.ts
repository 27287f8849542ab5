// Tells a replica of an LDAP directory from another directory with the same DNs. A replica copies the
// identifiers of the entries, and a new directory assigns its own. The top entries decide if they can, then
// the entries of known accounts, and the servers' URLs only if the directory has never shown an identifier.

import { type EntryIdentity, subjectsOf } from "../users/entry-identity.core.ts";

/** The entries of the domain and of the users' base, as far as they have a readable identifier. */
export type DirectoryIdentity = readonly EntryIdentity[];

/** Entries of earlier bases are remembered up to this number. */
const entriesMax = 16;

export function namesOf(directory: DirectoryIdentity): string[] {
  return directory.flatMap(({ ids }) => subjectsOf({ ids }));
}

/** The directory in use. The property names are stored names. */
export interface KnownDirectory {
  readonly entries: DirectoryIdentity;
  readonly servers?: readonly string[];
  /** When it replaced another. Accounts that were last confirmed earlier say nothing about it. */
  readonly sinceMs?: number;
}

export type SeenDirectory = Required<Omit<KnownDirectory, "sinceMs">>;

export type Verdict = "same" | "other" | "undecided";

export function hasSameServers({ servers }: KnownDirectory, seen: SeenDirectory): boolean {
  return servers === undefined || seen.servers.every((server) => servers.includes(server));
}

export function compareTopEntries(known: KnownDirectory, seen: SeenDirectory): Verdict {
  const names = namesOf(known.entries);
  if (namesOf(seen.entries).some((name) => names.includes(name))) return "same";
  return withSameDn(known, seen).length > 0 ? "other" : "undecided";
}

/** Returns the issuer name for the groups of a directory that is being replaced. */
export function replacedName(known: KnownDirectory, seen: SeenDirectory): string {
  return namesOf([...withSameDn(known, seen), ...known.entries])[0] ?? "unidentified-directory";
}

export function mergeDirectories(known: KnownDirectory, seen: SeenDirectory): KnownDirectory {
  const names = new Set(namesOf(known.entries));
  const added = seen.entries.filter((entry) => namesOf([entry]).some((name) => !names.has(name)));
  const entries = [...added, ...known.entries].slice(0, entriesMax);
  return { ...known, entries, servers: seen.servers };
}

function withSameDn(known: KnownDirectory, seen: SeenDirectory): DirectoryIdentity {
  return known.entries.filter(({ dn }) => seen.entries.some((entry) => entry.dn === dn));
}
