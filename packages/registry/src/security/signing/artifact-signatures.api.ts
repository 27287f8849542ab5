// The `signatures` field of an artifact: who signed it, and whether each signature is valid.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { ApiArtifactSignature } from "../../base/index.ts";
import type { CheckedSignature, ManifestOf } from "../../content/index.ts";
import { indexesOf } from "../vulnerability-policy/exemptions.ts";
import { readEffectiveSigners } from "./signers.store.ts";
import type { Verdicts } from "./verdicts.ts";

/** The signatures of further indexes that list an image are left out. */
const indexesMax = 20;

/**
 * Returns the signatures of each image, in order. All images must belong to the project. With
 * `withIndexes`, an image's own signatures are followed by those of the indexes that list it.
 */
export async function apiSignatures(
  { reader, verdicts }: { readonly reader: Reader; readonly verdicts: Verdicts },
  projectId: number,
  images: readonly ManifestOf[],
  { withIndexes }: { readonly withIndexes: boolean },
): Promise<ApiArtifactSignature[][]> {
  const trust = await readEffectiveSigners(reader, projectId);
  const deadlineMs = verdicts.deadline();
  const lists: ApiArtifactSignature[][] = [];
  for (const { repository, digest } of images) {
    const image = { repository, digest };
    const { signatures } = await verdicts.current({ reader, image, trust, deadlineMs });
    const shown = signatures.map(apiSignature);
    const indexes = withIndexes ? await ancestorsOf(reader, image) : [];
    for (const indexDigest of indexes) {
      const index = { repository, digest: indexDigest };
      const verdict = await verdicts.current({ reader, image: index, trust, deadlineMs });
      for (const signature of verdict.signatures) {
        shown.push({ ...apiSignature(signature), index_digest: indexDigest });
      }
    }
    lists.push([...new Map(shown.map((each) => [JSON.stringify(each), each])).values()]);
  }
  return lists;
}

/** Returns the indexes that contain the image, directly or through another index, nearest first. */
async function ancestorsOf(reader: Reader, { repository, digest }: ManifestOf): Promise<Digest[]> {
  const found = new Set([digest]);
  // The loop also visits the digests that it adds.
  for (const child of found) {
    if (found.size > indexesMax) break;
    for (const parent of await indexesOf(reader, { repository, digest: child })) found.add(parent);
  }
  return [...found].slice(1, indexesMax + 1);
}

function apiSignature({ format, verdict }: CheckedSignature): ApiArtifactSignature {
  return verdict.valid
    ? { format, valid: true, signer: verdict.signer, identity: verdict.identity }
    : { format, valid: false, reason: verdict.reason, message: verdict.message };
}
