// Measures an artifact together with everything that its deletion takes along.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { ManifestOf } from "../../manifests/manifest-records.ts";
import { statManifest } from "../../manifests/manifests.ts";
import { addBlobSizes } from "../candidates/freed-bytes.store.ts";
import { nothingRemoved, planDeletion } from "./dependants.store.ts";

/** Returns the most that the deletion can free, or null if the artifact is gone. */
export async function deletionBytes(reader: Reader, root: ManifestOf): Promise<number | null> {
  const stat = ({ repository, digest }: ManifestOf) =>
    statManifest(reader, repository, { type: "digest", digest });
  if ((await stat(root)) === null) return null;
  const gone = nothingRemoved.manifests;
  const { manifests } = await planDeletion(reader, root, { gone, keepSinceMs: null });
  const sizes = new Map<Digest, number>();
  await addBlobSizes(reader, manifests, sizes);
  for (const each of manifests) sizes.set(each.digest, (await stat(each))?.bytes ?? 0);
  return [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
}
