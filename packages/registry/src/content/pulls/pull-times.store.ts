// The pull times that retention uses. As in Harbor, a pull of a manifest also counts for the indexes that
// list it, because a client that pins one platform's digest never pulls the index. That is worked out
// here, so that recording a pull stays cheap.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { type Digest, mediaTypes, type RepositoryName } from "@sampan/oci/model";
import { hiddenChildrenMax } from "../manifests/artifact-visibility.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import type { ManifestOf, ManifestRecord } from "../manifests/manifest-records.ts";
import { pullTimes } from "./tables.store.ts";

export type PushedManifest = { readonly digest: Digest } & Pick<
  ManifestRecord,
  "mediaType" | "pushedMs"
>;

/** In the order of `manifests`; 0 for one that was never pulled. */
export async function readLastPulls(
  reader: Reader,
  repository: RepositoryName,
  manifests: readonly PushedManifest[],
): Promise<number[]> {
  return (await readPulls(reader, repository, manifests)).map(({ counted }) =>
    Math.max(...counted),
  );
}

/** Returns the pull times of each manifest and its children. */
export async function readPulls(
  reader: Reader,
  repository: RepositoryName,
  manifests: readonly PushedManifest[],
): Promise<{ counted: number[]; beforePush: number[] }[]> {
  const digests = manifests.map(({ digest }) => digest);
  const times = (await readKnownPulls(reader, repository, digests)).map((each) => ({
    counted: [each ?? 0],
    beforePush: [] as number[],
  }));
  for (const [index, { digest, mediaType, pushedMs }] of manifests.entries()) {
    if (mediaType !== mediaTypes.ociIndex && mediaType !== mediaTypes.dockerManifestList) continue;
    const children = await countedChildren(reader, digest);
    const ofChildren = await readKnownPulls(reader, repository, children);
    for (const each of ofChildren) {
      if (each !== null) times[index]?.[each >= pushedMs ? "counted" : "beforePush"].push(each);
    }
  }
  return times;
}

/** Makes the transaction conflict with any pull that would change the manifest's last pull. */
export async function lockPulls(
  transaction: Transaction,
  { repository, digest }: ManifestOf,
): Promise<void> {
  const digests = [digest, ...(await countedChildren(transaction, digest))];
  await transaction.lock(digests.map((each) => pullTimes.key({ repository, digest: each })));
}

/** The children of a larger index are listed as artifacts, so the rules retain them directly. */
async function countedChildren(reader: Reader, digest: Digest): Promise<readonly Digest[]> {
  return (await manifestOutlines.get(reader, digest))?.children.slice(0, hiddenChildrenMax) ?? [];
}

/** Throws for an unreadable time, which must not count as never pulled. */
function readKnownPulls(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(number | null)[]> {
  return pullTimes.getMany(
    reader,
    digests.map((digest) => ({ repository, digest })),
  );
}
