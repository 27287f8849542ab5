// The blocked images (ADR 0079). The records do not depend on repositories, so a block outlives its image.

import type { Reader } from "@sampan/kv/txn";
import { blockListLimits, type Digest } from "@sampan/oci/model";
import {
  digest,
  fields,
  json,
  oneSnapshot,
  single,
  type Table,
  table,
  text,
} from "../../base/index.ts";

/** The manifests and blobs of one block. Blobs beyond it are left out. */
export const blockDigestsMax: number = blockListLimits.entryDigestsMax;

/** A block records this many repositories. The readers of further ones get it concealed. */
export const holdersMax = 100;

export interface BlockId {
  /** The account or the endpoint through which the block came. It is empty for the registry's own. */
  readonly source: string;
  readonly digest: Digest;
}

/** The repositories in which a block from another registry applies. */
export interface BlockScope {
  /** The start of their names, which ends with a slash. */
  readonly prefix: string;
  /** The project of the other registry. Only that one lifts the block. */
  readonly origin: string;
  /** The sending account may push only to the repositories that match these. */
  readonly patterns?: readonly string[] | undefined;
  /** The number of registries between this one and the one that made the block. */
  readonly hops: number;
  /** The sender knows the image only from other projects, so this project's users must not see it. */
  readonly isForeign?: boolean | undefined;
}

export interface BlockRecord {
  /** The image's name when it was blocked. It is empty if only the digest was known. */
  readonly image: string;
  readonly reason: string;
  readonly actor: string;
  readonly createdMs: number;
  /** The other manifests that are refused: those of the image's platforms, and its eStargz copies. */
  readonly manifests: readonly Digest[];
  /** What caches should drop: the blobs that no other image has. No request for a blob is refused. */
  readonly blobs: readonly Digest[];
  /**
   * The repositories that had a refused manifest when the block was made, or that the request named. Their
   * users may see its digests and its reason. Absent for a block from another registry.
   */
  readonly holders?: readonly string[] | undefined;
  /** Only a block from another registry has them. */
  readonly scopes?: readonly BlockScope[] | undefined;
}

export type Block = BlockId & BlockRecord;

/**
 * Returns null for a block that applies everywhere. Otherwise it applies in all repositories whose names
 * start with one of the results, and must refuse nothing elsewhere. The projects that are known to have
 * had the image come first, because a node takes only so many.
 */
export function blockedPrefixes({ source, scopes = [] }: Block): string[] | null {
  if (source === "") return null;
  const sorted = scopes.toSorted((a, b) => Number(!!a.isForeign) - Number(!!b.isForeign));
  return [...new Set(sorted.flatMap(({ prefix, patterns }) => (patterns ? [] : prefix)))];
}

/** An unreadable block of this registry still refuses its digest. Another registry sends its own again. */
const damaged: BlockRecord = {
  image: "",
  reason: "the record of the block was damaged, and its reason is lost",
  actor: "",
  createdMs: 0,
  manifests: [],
  blobs: [],
};

/** Also true after `sampan store repair-record`, until the block's file has restored it. */
export const isDamagedBlock = ({ createdMs }: BlockRecord): boolean =>
  createdMs === damaged.createdMs;

export const blocks: Table<BlockId, BlockRecord> = table({
  prefix: ["blocks", 1],
  key: fields({ source: text, digest }),
  value: json<BlockRecord>(),
  name: ({ digest }) => `the block of ${digest}`,
  repair({ transaction, nowMs }) {
    blocksRevision.put(transaction, null, { revision: `repaired-${nowMs}` });
    return damaged;
  },
});

/**
 * Every change of the list writes a new random revision. A counter would repeat its values after the
 * store has gone back in time.
 */
export const blocksRevision: Table<null, { readonly revision: string }> = table({
  prefix: ["blocks", 2],
  key: single,
  value: json<{ readonly revision: string }>(),
  name: "the revision of the blocks",
  repair: ({ nowMs }) => ({ revision: `repaired-${nowMs}` }),
});

interface BlockList {
  /** Compare it only for equality. It is empty if nothing was ever blocked. */
  readonly revision: string;
  readonly blocks: readonly Block[];
}

/** Reads one key. The list is unchanged for as long as the result is. */
export async function readBlocksRevision(reader: Reader): Promise<string> {
  const stored = await blocksRevision.withFallback({ revision: "damaged" }).get(reader, null);
  return stored?.revision ?? "";
}

export async function readBlocks(reader: Reader): Promise<BlockList> {
  return { revision: await readBlocksRevision(reader), blocks: await listBlocks(reader) };
}

/** Names this registry to its replicas. The first change of the list creates it. */
export const blocksOrigin: Table<null, { readonly id: string }> = table({
  prefix: ["blocks", 3],
  key: single,
  value: json<{ readonly id: string }>(),
  name: "the name under which blocks are replicated",
  ifDamaged: "absent",
  repair: "delete",
});

export interface UndoneBlock {
  /** Identifies the block, because the digest may be blocked again. */
  readonly createdMs: number;
  readonly undoneMs: number;
}

/** Keeps an undone block from coming back, through its file or from a replica that replicates back. */
export const undoneBlocks: Table<Digest, UndoneBlock> = table({
  prefix: ["blocks", 4],
  key: digest,
  value: json<UndoneBlock>(),
  name: "the undone block of",
  ifDamaged: "absent",
  repair: "delete",
});

interface LoggedChanges {
  /** Counted from 1970. */
  readonly hour: number;
  readonly counts: readonly (readonly [source: string, entries: number])[];
}

/** How many entries each other registry has caused in the audit log. */
export const loggedChanges: Table<null, LoggedChanges> = table({
  prefix: ["blocks", 5],
  key: single,
  value: json<LoggedChanges>(),
  name: "the count of logged changes of blocks",
  ifDamaged: "absent",
  repair: "delete",
});

/** Reads the blocks in the range, in the order of their keys. */
export async function listBlocks(reader: Reader, range = blocks.range()): Promise<Block[]> {
  const all: Block[] = [];
  const rows = blocks.withFallback(damaged);
  for await (const page of rows.pages(oneSnapshot(reader), range, { limit: 100 }))
    all.push(...page.map(({ id, value }) => ({ ...value, ...id })));
  return all;
}

export async function findBlock(reader: Reader, id: BlockId): Promise<Block | null> {
  const record = await blocks.withFallback(damaged).get(reader, id);
  return record && { ...record, source: id.source, digest: id.digest };
}
