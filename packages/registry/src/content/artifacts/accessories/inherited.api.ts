// The signatures that an artifact inherits from the indexes that list it.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ApiAccessory } from "../../../base/index.ts";
import { listParents } from "../../manifests/artifact-visibility.ts";
import { accessoriesMax, accessoriesOf } from "./accessories.store.ts";
import { apiAccessory } from "./accessory.api.ts";

/** The signatures of further indexes are omitted. */
const parentsMax = 32;

/** As in Harbor, an artifact that has a signature of its own inherits none. */
export async function inheritedAccessories(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<ApiAccessory[][]> {
  const signaturesOf = async (subjects: readonly Digest[]) =>
    (await accessoriesOf(reader, repository, subjects))
      .flat()
      .map((accessory) => apiAccessory(repository, accessory))
      .filter(({ type }) => type.startsWith("signature."));
  const inherited: ApiAccessory[][] = [];
  for (const digest of digests) {
    const parents = await listParents(reader, { repository, digest }, parentsMax);
    const inherits = parents.length > 0 && (await signaturesOf([digest])).length === 0;
    inherited.push(inherits ? (await signaturesOf(parents)).slice(0, accessoriesMax) : []);
  }
  return inherited;
}
