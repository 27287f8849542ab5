// Decides which lists of blocks this installation gives the swarm, and their versions (ADR 0079).
//
// Normally there is one list. While the metadata may be stale or a copy, that list is left as it is, and
// new blocks go into a list of their own, which is emptied when the hold ends. So a hold lifts nothing.

import {
  type BlockEntry,
  blockEntryKey,
  blockListId,
  blockListLimits,
  type ListVersion,
} from "@sampan/oci/model";

export interface Publication {
  /** A supernode derives the list's ID from it. */
  readonly secret: string;
  /** It is 0 until the list has had an entry, and nothing is sent until then. */
  readonly version: number;
  /** For the key of each entry, the version from which the list has had it without a break. */
  readonly since: Readonly<Record<string, number>>;
  /** The start of the hold whose blocks it has. The main list has none. */
  readonly holdMs?: number;
}

export interface DatedEntry {
  readonly entry: BlockEntry;
  readonly createdMs: number;
}

export interface Situation {
  readonly entries: readonly DatedEntry[];
  /** The start of the hold, or null if there is none. */
  readonly holdMs: number | null;
  /** The versions that supernodes have. They are ahead if the store has gone back in time. */
  readonly seen: readonly ListVersion[];
  readonly nowMs: number;
  readonly freshSecret: string;
}

export interface Revised {
  readonly publication: Publication;
  /** Null for a list that must be left as it is. */
  readonly entries: readonly BlockEntry[] | null;
}

/** The lists of ended holds are sent for the sake of offline nodes, but only the latest few. */
const endedHoldsMax = 3;

export function revise(stored: readonly Publication[], situation: Situation): Revised[] {
  const { entries, freshSecret, holdMs } = situation;
  const isCurrent = (each: Publication): boolean => (each.holdMs ?? null) === holdMs;
  const fresh = { secret: freshSecret, version: 0, since: {}, ...(holdMs !== null && { holdMs }) };
  const wanted = entries.filter(({ createdMs }) => holdMs === null || createdMs >= holdMs);
  const current = withEntries(
    stored.find(isCurrent) ?? fresh,
    wanted.map(({ entry }) => entry),
    situation,
  );
  const others = stored.filter((each) => !isCurrent(each));
  if (holdMs !== null)
    return [...others.map((publication) => ({ publication, entries: null })), current];
  const ended = others.filter(({ version }) => version > 0).slice(-endedHoldsMax);
  return [...ended.map((each) => withEntries(each, [], situation)), current];
}

function withEntries(
  before: Publication,
  entries: readonly BlockEntry[],
  { nowMs, seen }: Situation,
): Revised {
  const id = blockListId(before.secret);
  const seenMax = Math.max(0, ...seen.filter((it) => it.id === id).map((it) => it.version));
  const kept = seenMax > before.version ? {} : before.since;
  const keys = new Set(entries.map(blockEntryKey));
  const isSame = keys.symmetricDifference(new Set(Object.keys(before.since))).size === 0;
  if (isSame && seenMax <= before.version) return { publication: before, entries };
  // The time puts it above the versions that only agents still have, after the store has gone back.
  const next = Math.max(Math.floor(nowMs), before.version + 1, seenMax + 1);
  const version = Math.min(next, blockListLimits.versionMax);
  const since = Object.fromEntries([...keys].map((key) => [key, kept[key] ?? version]));
  return { publication: { ...before, version, since }, entries };
}

/** Returns a test for whether a node with these versions has the entry. */
export function confirms(
  publications: readonly Publication[],
  entry: BlockEntry,
): (versions: Readonly<Record<string, number>>) => boolean {
  const key = blockEntryKey(entry);
  const needed = publications.flatMap(({ secret, since }) => {
    const version = since[key];
    return version === undefined ? [] : [{ id: blockListId(secret), version }];
  });
  return (versions) => needed.some(({ id, version }) => (versions[id] ?? 0) >= version);
}
