// Copies the signatures of a manifest from the upstream registry, for the signature gate: its signature
// referrers and cosign's `.sig` tag.

import { type Env, ok } from "@sampan/env";
import type { Digest, Reference, Tag } from "@sampan/oci/model";
import { referrersTag } from "@sampan/oci/remote";
import { LRUCache } from "lru-cache";
import { atMost } from "../../core/cache-limit.ts";
import { keyOf, manifestTimeoutMs } from "./manifest-fills.ts";
import type { Revalidation } from "./revalidation.ts";
import { type CachedRepository, singleFlight, type Tasks } from "./upstream.ts";

export interface Signatures {
  /** Resolves when the signatures are stored or could not be fetched. The gate then decides. */
  refresh(repository: CachedRepository, digest: Digest): Promise<unknown>;
  /** Makes the next `refresh` contact the upstream, which may have a new signature by then. */
  expire(repository: CachedRepository, digest: Digest): void;
}

const refreshEveryMs = 60_000;
/** Beyond this size the least recently used entry is evicted. */
const subjectsMax = 10_000;
/** Further signature referrers of one manifest are not copied. */
const referrersMax = 32;
/** Under the referrers tag, some clients list a Sigstore bundle with the type of its empty config. */
const signatureType = /cosign|sigstore|notary|oci\.empty/;

export function createSignatures(
  env: Env,
  { tasks, revalidation }: { readonly tasks: Tasks; readonly revalidation: Revalidation },
): Signatures {
  const refreshedMs = new LRUCache<string, number>(atMost(subjectsMax));
  const flights = new Map<string, Promise<unknown>>();

  async function copy(repository: CachedRepository, reference: Reference) {
    const resolved = await revalidation.resolve(repository, reference);
    return resolved.ok ? ((await resolved.value.fill?.stored) ?? ok(null)) : resolved;
  }

  async function copyReferrers(repository: CachedRepository, subject: Digest, signal: AbortSignal) {
    const listed = await (await repository.upstream(signal)).listReferrers(subject, { signal });
    if (!listed.ok) return listed;
    const signatures = listed.value.descriptors
      .filter(({ artifactType }) => artifactType === null || signatureType.test(artifactType))
      .slice(0, referrersMax);
    await Promise.all(signatures.map(({ digest }) => copy(repository, { type: "digest", digest })));
    return ok(null);
  }

  return {
    async refresh(repository, digest) {
      const key = keyOf(repository, digest);
      const lastMs = refreshedMs.get(key) ?? Number.NEGATIVE_INFINITY;
      if (env.clock.monotonic() - lastMs < refreshEveryMs) return;
      return singleFlight(flights, key, async () => {
        const tag = `${referrersTag(digest)}.sig` as Tag;
        await Promise.all([
          tasks.run(null, () => copy(repository, { type: "tag", tag })),
          tasks.run(manifestTimeoutMs, (signal) => copyReferrers(repository, digest, signal)),
        ]);
        refreshedMs.set(key, env.clock.monotonic());
      });
    },
    expire: (repository, digest) => void refreshedMs.delete(keyOf(repository, digest)),
  };
}
