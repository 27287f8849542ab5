// Notes the pushes that left a pushed `TAG-esgz` behind, so that a health check needs no scan to find them.
// An entry is only a hint: a reader checks whether its tag is still outdated.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Tag } from "@sampan/oci/model";
import { json, single, table } from "../../base/index.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";

/** Beyond this, the oldest entry is dropped. The next push of its `TAG` adds it again. */
const entriesMax = 50;

/** The digest is that of the new image of `TAG`. */
export interface OutdatedTag extends ManifestOf {
  readonly projectId: number;
  readonly tag: Tag;
  readonly sinceMs: number;
}

/** The latest such pushes, newest first. */
export const outdatedTags = table({
  prefix: ["lazyPull", 5],
  key: single,
  value: json<{ readonly tags: OutdatedTag[] }>(),
  name: "the outdated eStargz tags",
  ifDamaged: "absent",
  repair: "delete",
});

export async function listOutdatedTags(reader: Reader): Promise<OutdatedTag[]> {
  return (await outdatedTags.get(reader, null))?.tags ?? [];
}

export async function addOutdatedTag(transaction: Transaction, entry: OutdatedTag): Promise<void> {
  const others = (await listOutdatedTags(transaction)).filter(
    ({ repository, tag }) => repository !== entry.repository || tag !== entry.tag,
  );
  outdatedTags.put(transaction, null, { tags: [entry, ...others].slice(0, entriesMax) });
}
