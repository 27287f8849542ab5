// The push and pull time of a tag. Both are in the row that lists the tag under its manifest, so the
// pull time disappears when the tag is deleted or moved, and listing tags needs no further read.
//
//   empty                                     an old row; the tag's own record has the push time
//   1 ‖ pushedMs:varint                       written by a push
//   2 ‖ pushedMs:varint ‖ pulledMs:varint     written after a pull

import type { Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import {
  digest,
  fields,
  RecordReader,
  RecordWriter,
  readBatch,
  repository,
  table,
  tag,
} from "../../base/index.ts";
import { tagRecords } from "../manifests/manifest-records.ts";

const pushedVersion = 1;
const pulledVersion = 2;

export interface TagTimes {
  readonly pushedMs: number | null;
  readonly pulledMs: number | null;
}

/** Hot path. */
export const manifestTags = table({
  prefix: "ST",
  key: fields({ repository, digest, tag }),
  value: {
    encode({ pushedMs, pulledMs }: TagTimes) {
      if (pushedMs === null) return new Uint8Array();
      const writer = new RecordWriter(pulledMs === null ? pushedVersion : pulledVersion);
      writer.varint(pushedMs);
      if (pulledMs !== null) writer.varint(pulledMs);
      return writer.finish();
    },
    decode(bytes): TagTimes {
      if (bytes.length === 0) return { pushedMs: null, pulledMs: null };
      const reader = new RecordReader(bytes, pulledVersion);
      const pushedMs = reader.varint();
      return { pushedMs, pulledMs: reader.version < pulledVersion ? null : reader.varint() };
    },
  },
  name: (id) => `the times of the tag ${id.repository}:${id.tag}`,
  repair: { advice: "pull the tag, or delete it" },
});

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
    [...(tags ?? [])].map(([tag, pull]) => ({ repository, tag, ...pull })),
  );
  if (pulls.length === 0) return;
  const [records, rows] = await readBatch(transaction, [
    pulls.map(tagRecords.readable.at),
    pulls.map(manifestTags.withFallback({ pulledMs: 0 }).at),
  ]);
  for (const [index, { pulledMs, ...id }] of pulls.entries()) {
    const [record, row] = [records[index], rows[index]];
    if (!record || !row) continue;
    // Another registry may have written a later pull already.
    const storedMs = row.pulledMs ?? 0;
    if (storedMs >= pulledMs && !isWrong(storedMs)) continue;
    manifestTags.put(transaction, id, { pushedMs: record.pushedMs, pulledMs });
  }
}
