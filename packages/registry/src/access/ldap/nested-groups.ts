// Finds the groups that contain a user's groups, and derives Active Directory's primary group.

import { normalizeDn } from "../../base/index.ts";
import { type Entry, textsOf } from "./entry.core.ts";

/** A user's own groups are level 1. Groups beyond this level do not count. */
export const levelsMax = 16;
/** The parents of further groups do not count. Active Directory allows a user about 1,015 groups. */
export const expandedGroupsMax = 2_000;

export interface Nesting {
  /** Each group once, as it was first written, the nearest first. */
  readonly dns: readonly string[];
  /** True if a limit left out groups, or may have. */
  readonly isTruncated: boolean;
}

/**
 * Walks up from `own`, a level at a time. It throws if `parentsOf` does, because a part of the groups must
 * not pass for all of them.
 */
export async function withAncestors(
  own: readonly string[],
  parentsOf: (dn: string) => Promise<readonly string[]>,
): Promise<Nesting> {
  const seen = new Map<string, string>();
  let expandable = expandedGroupsMax;
  let isTruncated = false;
  for (let level = 1, found = own; found.length > 0; level += 1) {
    const added: string[] = [];
    // Many groups share their parents, and parsing a DN is slow.
    for (const dn of new Set(found)) {
      const key = normalizeDn(dn);
      if (key === null || seen.has(key)) continue;
      seen.set(key, dn);
      added.push(key);
    }
    // With a sort, the limit leaves out the same groups whatever order a server lists them in.
    const expanded = added.sort().slice(0, level < levelsMax ? expandable : 0);
    expandable -= expanded.length;
    isTruncated ||= expanded.length < added.length;
    found = (await Promise.all(expanded.map((key) => parentsOf(seen.get(key) ?? key)))).flat();
  }
  return { dns: [...seen.values()], isTruncated };
}

export const primaryGroupAttributes = ["objectSid", "primaryGroupID"] as const;

/** The second byte of a SID is the number of 32-bit parts behind its header (MS-DTYP 2.4.2.2). */
const sidHeaderBytes = 8;

/** The group's SID is the user's with another last part. Returns null if the user has no primary group. */
export function primaryGroupSid(user: Entry): Buffer | null {
  const own = user.attributes.get("objectsid")?.[0];
  const [id = ""] = textsOf(user, "primaryGroupID");
  const parts = own?.[1] ?? 0;
  if (own === undefined || parts === 0 || own.length !== sidHeaderBytes + 4 * parts) return null;
  if (!/^\d+$/.test(id) || Number(id) >= 2 ** 32) return null;
  const sid = Buffer.from(own);
  sid.writeUInt32LE(Number(id), sid.length - 4);
  return sid;
}

/** Returns the `dc` components at the end of a DN, or null if it has none. */
export function domainOf(dn: string): string | null {
  return /(?:^|,)(dc=[^,]+(?:,dc=[^,]+)*)$/.exec(normalizeDn(dn) ?? "")?.[1] ?? null;
}
