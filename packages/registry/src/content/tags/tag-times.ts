// The push and pull time of a tag. Both are in the row that lists the tag under its manifest, so the
// pull time disappears when the tag is deleted or moved, and listing tags needs no further read.
//
//   empty                                     an old row; the tag's own record has the push time
//   1 ‖ pushedMs:varint                       written by a push (manifest-records.ts)
//   2 ‖ pushedMs:varint ‖ pulledMs:varint     written after a pull

import type { Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { manifestTagKey, tagKey } from "../../meta/keys.ts";
import { RecordReader, RecordWriter, readable } from "../../meta/record-bytes.ts";
import { decodeTag } from "../manifests/manifest-records.ts";

const pulledVersion = 2;

export interface TagTimes {
  readonly pushedMs: number | null;
  readonly pulledMs: number | null;
}

/** Hot path. */
export function decodeTagTimes(bytes: Uint8Array): TagTimes {
  if (bytes.length === 0) return { pushedMs: null, pulledMs: null };
  const reader = new RecordReader(bytes, pulledVersion);
  const pushedMs = reader.varint();
  return { pushedMs, pulledMs: reader.version < pulledVersion ? null : reader.varint() };
}

export interface TagPull {
  /** The manifest that the tag pointed at. */
  readonly digest: Digest;
  readonly pulledMs: number;
}

/**
 * Records pull times, except for tags that have been deleted or moved since. A concurrent deletion or
 * move writes the same row, so the two transactions conflict.
 */
export async function putTagPulls(
  transaction: Transaction,
  repositories: readonly {
    readonly repository: RepositoryName;
    readonly tags?: ReadonlyMap<Tag, TagPull>;
  }[],
  isWrong: (storedMs: number) => boolean = () => false,
): Promise<void> {
  const pulls = repositories.flatMap(({ repository, tags }) =>
    [...(tags ?? [])].map(([tag, { digest, pulledMs }]) => ({
      recordKey: tagKey(repository, tag),
      rowKey: manifestTagKey(repository, digest, tag),
      pulledMs,
    })),
  );
  if (pulls.length === 0) return;
  const values = await transaction.getMany(pulls.flatMap((pull) => [pull.recordKey, pull.rowKey]));
  for (const [index, { rowKey, pulledMs }] of pulls.entries()) {
    const record = readable(values[2 * index], decodeTag);
    const row = values[2 * index + 1] ?? null;
    if (record === null || row === null) continue;
    // Another registry may have written a later pull already.
    const storedMs = readable(row, decodeTagTimes)?.pulledMs ?? 0;
    if (storedMs >= pulledMs && !isWrong(storedMs)) continue;
    const writer = new RecordWriter(pulledVersion);
    writer.varint(record.pushedMs);
    writer.varint(pulledMs);
    transaction.put(rowKey, writer.finish());
  }
}
