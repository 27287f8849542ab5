// The data that a feed hands to the store of advisories.

/** How far an ecosystem has been read. The caller stores it, so the names are stored names. */
export interface FeedPosition {
  /** The URL or the directory. */
  readonly source: string;
  /** Always 1. Releases before 0.3.0 reload the ecosystem if they find another value. */
  readonly format: number;
  /** The `recordFormat` of the last full load. Absent if a release before 0.3.0 did that. */
  readonly recordFormat?: number;
  /** Identifies the content of the last full load. Null if the source cannot tell. */
  readonly version: string | null;
  readonly fullLoadMs: number;
  /** The newest modification time up to which all records were read. */
  readonly newestMs: number;
}

/** Raise this for each ecosystem whose parsed records or lookup keys change, so that it is reloaded. */
export function recordFormatOf(ecosystem: string): number {
  return ecosystem === "openEuler" ? 3 : 2;
}

/** One OSV record, converted and serialised so that storing it needs little work. */
export interface FeedRecord {
  readonly id: string;
  readonly modifiedMs: number;
  /** Equal for records with the same converted content. */
  readonly hash: string;
  /** Equal for records with the same `affected`. */
  readonly affectedHash?: string;
  /** Equal for records that were converted from the same bytes to the same `recordFormat`. */
  readonly checksum?: string;
  /** The id, the aliases and the CVE ids. */
  readonly names: readonly string[];
  readonly releases: readonly string[];
  /** The JSON of the advisory without `affected`. Null if it is withdrawn or affects nothing. */
  readonly head: string | null;
  /**
   * For each lookup key, the JSON of an object with the `affected` entries of that key. Under the key of
   * a rating, the object has that `rating` and no entries.
   */
  readonly affected: readonly (readonly [lookupKey: string, json: string])[];
}

export interface FeedProgress {
  readonly phase: "downloading" | "reading" | "storing";
  /** Bytes while an archive is downloaded, and records otherwise. */
  readonly unit: "bytes" | "records";
  readonly done: number;
  readonly total: number | null;
}

/** Records that were downloaded and checked completely. They wait in a temporary file. */
export interface FeedUpdate {
  /** True if these are all records of the ecosystem, so that any others must be removed. */
  readonly isFull: boolean;
  /** To be stored after the last record. */
  readonly position: FeedPosition;
  /** When the feed was last exported, going by its files and its list of all changes, or else 0. */
  readonly exportedMs: number;
  /** The number of records in `pages`, which may leave out those that are stored unchanged. */
  readonly count: number;
  /** The ids of the first records that could not be used. */
  readonly skipped: readonly string[];
  /** Why each of those was skipped. */
  readonly skipReasons: readonly string[];
  readonly skippedCount: number;
  /** Yields each id at most once. */
  pages(): AsyncIterable<readonly FeedRecord[]>;
  /** Returns true if the update met this record, even if it was unchanged or skipped. */
  has(id: string): boolean;
}

/** What the store knows of a record. */
export interface StoredRecord {
  readonly modifiedMs: number;
  readonly checksum?: string | undefined;
}

/** Returns null for each record that is not stored. */
export type ReadStored = (ids: readonly string[]) => Promise<(StoredRecord | null)[]>;
