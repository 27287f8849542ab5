// The tables of the advisory feed. A missing advisory would let a vulnerable image pass, so a repair
// assumes the worst until the next update has read the advisory again.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Advisory, Rating } from "@sampan/scanner/advisories";
import type { FeedPosition } from "@sampan/scanner/feed";
import { empty, fields, json, rising, scanValues, single, table, text } from "../../base/index.ts";
import { dataTimesOf, type Grace, type LastRead, type StaleDates } from "./age.core.ts";

export interface Contents {
  /** Null until the first load has finished. Readers ignore the ecosystem until then. */
  readonly position: FeedPosition | null;
  readonly advisories: number;
  /** The number of advisories of each release that has any. */
  readonly releases: Readonly<Record<string, number>>;
  /** Absent if release 0.4.0 or an earlier one stored the last update. */
  readonly lastRead?: LastRead | undefined;
}

export interface Outline {
  /** Empty while a record that needs several transactions is being written. */
  readonly hash: string;
  /** See `FeedRecord`. Releases before 0.3.0 write neither. */
  readonly affectedHash?: string | undefined;
  readonly checksum?: string | undefined;
  readonly modifiedMs: number;
  readonly keys: readonly string[];
  readonly names: readonly string[];
  readonly releases: readonly string[];
}

export interface Change {
  /** Null if any report may have changed. */
  readonly keys: readonly string[] | null;
}

/** The number of revisions whose changes are retained. */
export const changesRetained = 1_000;
/** OSV has about 50 ecosystems. */
export const ecosystemsMax = 256;

export const noOutline: Outline = { hash: "", modifiedMs: -1, keys: [], names: [], releases: [] };

export interface AdvisoryOf {
  readonly ecosystem: string;
  readonly id: string;
}

const byAdvisory = fields({ ecosystem: text, id: text });
const nameOf = ({ ecosystem, id }: AdvisoryOf) => `the ${ecosystem} advisory ${id}`;

export const feedRevision = table({
  prefix: ["advisories", 1],
  key: single,
  value: json<{ readonly revision: number }>(),
  name: "the revision of the advisories",
  async repair({ transaction }) {
    const [revision = 0] = await feedChanges.scanIds(transaction, feedChanges.range(), {
      limit: 1,
      reverse: true,
    });
    return { revision };
  },
});

/** The lookup keys that each revision changed. */
export const feedChanges = table({
  prefix: ["advisories", 2],
  key: rising,
  value: json<Change>(),
  name: "the changes of the advisories in revision",
  repair: () => ({ keys: null }),
});

export const feedContents = table({
  prefix: ["advisories", 3],
  key: text,
  value: json<Contents>(),
  name: "the summary of the advisories of",
  repair: ({ transaction }, ecosystem) => recount(transaction, ecosystem),
});

export const advisoryOutlines = table({
  prefix: ["advisories", 5],
  key: byAdvisory,
  value: json<Outline>(),
  name: (of) => `the outline of ${nameOf(of)}`,
  async repair({ transaction }, of) {
    await reload(transaction, of);
    return noOutline;
  },
});

/** An advisory without its affected packages. */
export const advisoryHeads = table({
  prefix: ["advisories", 6],
  key: byAdvisory,
  value: json<Omit<Advisory, "affected">>(),
  name: nameOf,
  async repair({ transaction }, of) {
    if (!(await reload(transaction, of))) return null;
    return {
      id: of.id,
      modifiedMs: 0,
      publishedMs: null,
      aliases: [],
      cves: [],
      summary: "This advisory was damaged. It counts as critical until the next update.",
      severity: "Critical" as const,
      cvss: null,
      links: [],
      cweIds: [],
    };
  },
});

/**
 * The affected entries of an advisory for one lookup key, or its rating of one vulnerability (see
 * ratings.store.ts). A kernel advisory names hundreds of packages, and the package `linux` has thousands
 * of advisories. With one key per pair, no value grows with either number, and matching a package reads
 * only its own entries.
 */
export const affectedEntries = table({
  prefix: ["advisories", 7],
  key: fields({ lookup: text, ecosystem: text, id: text }),
  value: json<Pick<Advisory, "affected"> & { readonly rating?: Rating }>(),
  name: (of) => `${nameOf(of)} for ${of.lookup}`,
  async repair({ transaction }, of) {
    if (!(await reload(transaction, of))) return null;
    const { lookup: key, ecosystem, id: recordId } = of;
    const severity = "Critical" as const;
    return key.startsWith("rating|")
      ? { affected: [], rating: { recordId, ecosystem, severity, cvss: null } }
      : { affected: [{ key, ranges: [{}], severity }] };
  },
});

/** `name` is an ID or alias of the advisory, in upper case. */
export const advisoryNames = table({
  prefix: ["advisories", 8],
  key: fields({ name: text, ecosystem: text, id: text }),
  value: empty,
  name: (of) => `a name of ${nameOf(of)}`,
  repair: "delete",
});

export const staleEcosystems = table({
  prefix: ["advisories", 9],
  key: single,
  value: json<{ readonly dates: StaleDates }>(),
  name: "the list of outdated advisories",
  // The next check of their age removes the ecosystems that are current.
  async repair({ transaction }) {
    const times = [...dataTimesOf(await listContents(transaction))];
    const dates = times.map(
      ([name, ms]) => [name, new Date(ms).toISOString().slice(0, 10)] as const,
    );
    return { dates: Object.fromEntries(dates) };
  },
});

export const ageGrace = table({
  prefix: ["advisories", 10],
  key: single,
  value: json<Grace>(),
  name: "the grace period for old advisories",
  // Without a record, the grace would begin again.
  repair: () => ({ sinceMs: 0, ecosystems: [] }),
});

/** Returns what is stored of each ecosystem, including those that are not completely loaded. */
export async function listContents(reader: Reader): Promise<Map<string, Contents>> {
  const rows = await feedContents.scan(reader, feedContents.range(), { limit: ecosystemsMax });
  return new Map(rows.map(({ id, value }) => [id, value]));
}

/** Makes the next update a full one that rewrites the advisory. Returns false if it is not stored. */
async function reload(transaction: Transaction, of: AdvisoryOf): Promise<boolean> {
  const outline = await advisoryOutlines.withFallback("unreadable").get(transaction, of);
  if (outline === null) return false;
  if (outline !== "unreadable") advisoryOutlines.put(transaction, of, { ...outline, hash: "" });
  const contents = await feedContents.readable.get(transaction, of.ecosystem);
  if (contents?.position) {
    const position = { ...contents.position, source: "" };
    feedContents.put(transaction, of.ecosystem, { ...contents, position });
  }
  return true;
}

/** The advisories still count, but may be incomplete, so they are outdated until the next update. */
async function recount(transaction: Transaction, ecosystem: string): Promise<Contents | null> {
  let advisories = 0;
  const releases: Record<string, number> = {};
  const range = advisoryOutlines.range({ ecosystem });
  for await (const outline of scanValues(transaction, advisoryOutlines, range, {
    skipsDamaged: true,
  })) {
    if (outline.releases.length > 0) advisories += 1;
    for (const release of outline.releases) releases[release] = (releases[release] ?? 0) + 1;
  }
  if (advisories === 0) return null;
  const stale = await staleEcosystems.get(transaction, null);
  staleEcosystems.put(transaction, null, { dates: { ...stale?.dates, [ecosystem]: "1970-01-01" } });
  const position = { source: "", format: 1, version: null, fullLoadMs: 0, newestMs: 0 };
  return { position, advisories, releases, lastRead: { atMs: 0, exportedMs: 0 } };
}
