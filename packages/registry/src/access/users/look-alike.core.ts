// Decides which user names a reader could mistake for one another: those that differ only in case or
// in look-alike characters (Unicode's UTS #39). This is the only file that uses the library.

import unhomoglyph from "unhomoglyph";

/**
 * Returns one or two skeletons of a name. Two names look alike if they share a skeleton.
 *
 * Case matters to the table: "I" looks like "l", but "i" does not. So one skeleton ignores case first,
 * and the other replaces look-alikes first. Skeletons are stored (tables.store.ts), so a change here
 * or in the library's table needs a migration.
 */
export function skeletonsOf(name: string): string[] {
  const visible = name.normalize("NFKD").replace(/\p{Default_Ignorable_Code_Point}/gu, "");
  const spaced = visible.replace(/\s+/g, " ").trim();
  return [...new Set([fold(spaced.toLowerCase()), fold(fold(spaced))])];
}

function fold(text: string): string {
  return unhomoglyph(text).toLowerCase().normalize("NFD");
}

/** The actors in the audit log that are not users: no login, the server's command line, and the GC job. */
export const reservedNames = ["anonymous", "host", "GARBAGE_COLLECTION"];

/** Returns the reserved name that `name` looks like, or null. */
export function imitatedReservedName(name: string): string | null {
  const skeletons = skeletonsOf(name);
  const isAlike = (other: string) => skeletonsOf(other).some((one) => skeletons.includes(one));
  return reservedNames.find(isAlike) ?? null;
}
