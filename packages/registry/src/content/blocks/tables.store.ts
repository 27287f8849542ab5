// The blocked images (ADR 0079). The records do not depend on the repositories, so a block outlives its image.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { digest, fields, json, single, type Table, table, text } from "../../base/index.ts";

export const blocksMax = 1_000;
/** The manifests and blobs of one block. Blobs beyond it are left out. */
export const blockDigestsMax = 1_280;
/** The manifests and blobs of all blocks, which every process keeps in memory. */
export const listDigestsMax = 100_000;

export interface BlockId {
  readonly digest: Digest;
  /** The only project in which a block from another registry applies. Empty means every repository. */
  readonly project: string;
  /** The registry from which the block came. It is empty for a block that was made here. */
  readonly source: string;
}

export interface BlockRecord {
  /** The image's name when it was blocked. It is empty if only the digest was known. */
  readonly image: string;
  readonly reason: string;
  readonly actor: string;
  readonly createdMs: number;
  /** The other manifests that are refused: those of the image's platforms, and its eStargz copies. */
  readonly manifests: readonly Digest[];
  /** What caches should drop. Other images may share these blobs, so no request for one is refused. */
  readonly blobs: readonly Digest[];
}

export type Block = BlockId & BlockRecord;

/** An unreadable record still blocks its digest. */
const damaged: BlockRecord = {
  image: "",
  reason: "the record of the block was damaged, and its reason is lost",
  actor: "",
  createdMs: 0,
  manifests: [],
  blobs: [],
};

export const blocks: Table<BlockId, BlockRecord> = table({
  prefix: ["blocks", 1],
  key: fields({ digest, project: text, source: text }),
  value: json<BlockRecord>(),
  name: "the block of",
  repair: () => damaged,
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

export interface BlockList {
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
  const revision = await readBlocksRevision(reader);
  const all: Block[] = [];
  const rows = blocks.withFallback(damaged);
  for await (const page of rows.pages((read) => read(reader), blocks.range(), { limit: 100 }))
    all.push(...page.map(({ id, value }) => ({ ...value, ...id })));
  return { revision, blocks: all };
}
