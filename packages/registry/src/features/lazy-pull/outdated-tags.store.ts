// Notes the pushes that left a pushed `TAG-esgz` behind, so that a health check needs no scan to find them.
// An entry is only a hint: a reader checks whether its tag is still outdated.
//
//   featurePrefix("lazyPull", 5)   the latest such pushes, newest first

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import type { Tag } from "@sampan/oci/model";
import type { ManifestOf } from "../../content/manifests/manifest-records.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";

const version = 1;
/** Beyond this, the oldest entry is dropped. The next push of its `TAG` adds it again. */
const entriesMax = 50;
const key = (): Key => bytes(featurePrefix("lazyPull", 5));

/** The digest is that of the new image of `TAG`. */
export interface OutdatedTag extends ManifestOf {
  readonly projectId: number;
  readonly tag: Tag;
  readonly sinceMs: number;
}

export async function listOutdatedTags(reader: Reader): Promise<OutdatedTag[]> {
  const decode = (value: Uint8Array) => decodeJson<{ tags: OutdatedTag[] }>(value, version).tags;
  return readable(await reader.get(key()), decode) ?? [];
}

export async function addOutdatedTag(transaction: Transaction, entry: OutdatedTag): Promise<void> {
  const others = (await listOutdatedTags(transaction)).filter(
    ({ repository, tag }) => repository !== entry.repository || tag !== entry.tag,
  );
  transaction.put(key(), encodeJson(version, { tags: [entry, ...others].slice(0, entriesMax) }));
}
