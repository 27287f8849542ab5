// The field `running` of artifacts and search results. It has names only with `running:list`.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { type Identity, subjectIn } from "../../access/index.ts";
import { type ApiRunning, mayInSystem } from "../../base/index.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { countNodes, isReported, listNodes } from "./nodes.store.ts";
import { runningDigestsOfMany } from "./running.store.ts";

const nodeNamesMax = 10;

export async function maySeeNodes(reader: Reader, identity: Identity): Promise<boolean> {
  return mayInSystem(await subjectIn(reader, identity, null), "running:list");
}

/** `digests` are those under which the inventory has one artifact. */
export async function apiRunning(
  reader: Reader,
  digests: readonly Digest[],
  { withNames }: { readonly withNames: boolean },
): Promise<ApiRunning> {
  const [counts, nodes] = await Promise.all([
    countNodes(reader, digests),
    withNames ? listNodes(reader, digests, nodeNamesMax) : null,
  ]);
  return nodes === null ? counts : { ...counts, node_names: nodes.map(({ name }) => name) };
}

/**
 * Returns the totals of each manifest, whose reads share their round trips. The list is empty for a visitor,
 * and if no node reports, because zero would then read as "it does not run".
 */
export async function readRunning(
  reader: Reader,
  identity: Identity,
  manifests: readonly ManifestOf[],
): Promise<ApiRunning[]> {
  if (identity.type === "anonymous" || !(await isReported(reader))) return [];
  const [all, withNames] = await Promise.all([
    runningDigestsOfMany(reader, manifests),
    maySeeNodes(reader, identity),
  ]);
  return Promise.all(all.map((digests) => apiRunning(reader, digests, { withNames })));
}
