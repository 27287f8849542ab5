// What a backup reads. A source gives records, files and blobs without their meaning, so a backup
// does not depend on the kind of store that it came from.

export interface BackupSource {
  /** Fixes one point in time. Throws `IoError`. The caller must close the session. */
  open(signal: AbortSignal): Promise<BackupSession>;
}

export interface BackupSession {
  readonly origin: Origin;
  /** Yields everything as of the session's point in time, in bounded batches. May be called once. */
  items(): AsyncIterable<readonly Item[]>;
  /** Like `items`, but records may come as finished chunks. A backup calls it instead if it exists. */
  packedItems?(): AsyncIterable<readonly Item[] | PackedBatch>;
  /**
   * Reads a blob that `items` listed, which stays available until `close`. Calls may overlap.
   * Throws `IoError` with the code `not-found` if the source has lost it. With `verify`, the source
   * first compares the blob with its digest, and records any damage.
   */
  readBlob(blob: BlobItem & { readonly verify?: boolean }): Promise<AsyncIterable<Uint8Array>>;
  /**
   * Reads a batch of small blobs, at less cost than `readBlob`. Returns null for any that it does not
   * supply, whatever the reason. The caller checks the contents, and asks `readBlob` for the rest.
   */
  readSmallBlobs?(blobs: readonly BlobItem[]): Promise<(Uint8Array | null)[]>;
  /** Returns why no older backup may be deleted at present, or null. It is called before `close`. */
  whyPruningWaits?(): Promise<string | null>;
  /** Idempotent. */
  close(): Promise<void>;
}

/** What a source can read back from its backups. It must verify the results itself. */
export interface BackupLookup {
  /** The directory or `s3://` URL. */
  readonly name: string;
  /** Returns null if no backup has the blob. */
  readBlob(digest: string): Promise<AsyncIterable<Uint8Array> | null>;
  /** Yields the key's value in the newest few backups that do not list `digest` as missing. */
  readRecord(
    wanted: { readonly key: Uint8Array; readonly digest: string },
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array>;
  close(): void;
}

export interface Origin {
  readonly kind: "registry" | "kv";
  /** Identifies the installation, so that one destination does not mix the backups of two. */
  readonly installation: string;
  /** Unlike `installation`, it changes with a restore, a move or a copy. It decides what is pruned. */
  readonly incarnation?: string;
  /** After a move or a copy: the incarnation before the first one, and the time of the latest. */
  readonly moved?: { readonly from: string; readonly timeMs: number };
  /** Tells the backups of a disk snapshot from those of its original, which has the same incarnation. */
  readonly lineage?: Lineage;
  /** The ID of the master key that a restored registry needs. Releases before 0.6.0 do not record it. */
  readonly masterKey?: string;
  /** The IDs of the keys that the source's master key file had. It is set together with `masterKey`. */
  readonly masterKeysInFile?: readonly string[];
  /** The version of Sampan. */
  readonly version: string;
  /** The format version of the records. */
  readonly recordFormat: number;
  /** The store's timestamp of the point in time, in decimal. */
  readonly timestamp: string;
  /** The same time in milliseconds since the epoch. */
  readonly timeMs: number;
}

/** The backups that a store remembers having begun. */
export interface Lineage {
  /** For each start of a registry, its ID and the time of its last backup. The first is this backup. */
  readonly starts: readonly (readonly [id: string, timeMs: number])[];
  /** The starts whose last backup was at or before this time have been dropped. */
  readonly forgottenMs: number;
}

/** Consecutive chunks, which are written concurrently. */
export interface PackedBatch {
  readonly chunks: readonly PackedRecords[];
}

/** A chunk of records in the stored format, before encryption. */
export interface PackedRecords {
  readonly records: number;
  readonly compressed: Uint8Array;
}

export type Item = RecordItem | FileItem | BlobItem;

export interface RecordItem {
  readonly type: "record";
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** A small file of the data directory, such as a key of the P2P cluster. */
export interface FileItem {
  readonly type: "file";
  /** Relative, with forward slashes. */
  readonly path: string;
  readonly content: Uint8Array;
}

/** Several items may have the same digest. A backup stores their content once. */
export interface BlobItem {
  readonly type: "blob";
  /** `sha256:…` or `sha512:…`. */
  readonly digest: string;
  readonly bytes: number;
  /** The name by which the records refer to the content. */
  readonly location: string;
}
