// Copies the signatures of a manifest from the upstream registry, for the signature gate: its signature
// referrers and cosign's `.sig` tag. A signature that the upstream has deleted is deleted here too.

import { type Env, ok } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest, Reference } from "@sampan/oci/model";
import { isReadOnly, proxyCacheActor, withSnapshot } from "../../base/index.ts";
import {
  deleteManifest,
  listParents,
  listReferrers,
  signatureTag,
  statManifest,
} from "../../content/index.ts";
import { keyOf, manifestTimeoutMs } from "./manifest-fills.ts";
import type { Revalidation } from "./revalidation.ts";
import { type CacheDeps, type CachedRepository, keepsDeleted } from "./upstream.ts";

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
/** Further stored referrers of one manifest are not compared with the upstream's. */
const storedMax = 1_000;
/** The gate also accepts the signatures of an image's indexes. This many are refreshed with it. */
const indexesMax = 8;
/** Under the referrers tag, some clients list a Sigstore bundle with the type of its empty config. */
const signatureType = /cosign|sigstore|notary|oci\.empty/;

function maySign({ artifactType }: { readonly artifactType: string | null }): boolean {
  return artifactType === null || signatureType.test(artifactType);
}

export function createSignatures(
  env: Env,
  { store, tasks, revalidation }: CacheDeps & { readonly revalidation: Revalidation },
): Signatures {
  const refreshedMs = new BoundedCache<string, number>({ max: subjectsMax });
  const flights = new SingleFlight<string, unknown>();

  async function copy(repository: CachedRepository, reference: Reference) {
    const resolved = await revalidation.resolve(repository, reference);
    return resolved.ok ? ((await resolved.value.fill?.stored) ?? ok(null)) : resolved;
  }

  /** A cached referrers index may still list the signature, which a sparse index is allowed to. */
  async function withdraw({ project, name: repository }: CachedRepository, digest: Digest) {
    if (keepsDeleted(project) || (await isReadOnly(store))) return;
    const by = { actor: proxyCacheActor, nowMs: env.clock.now() };
    await deleteManifest(store, { repository, digest, cause: { type: "proxy-cache" }, ...by });
  }

  async function findTagged({ name }: CachedRepository, subject: Digest) {
    const reference = { type: "tag", tag: signatureTag(subject) } as const;
    return (await withSnapshot(store, (reader) => statManifest(reader, name, reference)))?.digest;
  }

  async function copyTagged(repository: CachedRepository, subject: Digest) {
    const stored = await findTagged(repository, subject);
    const copied = await copy(repository, { type: "tag", tag: signatureTag(subject) });
    if (stored && !copied.ok && copied.error.code === "not-found")
      await withdraw(repository, stored);
    return copied;
  }

  async function copyReferrers(repository: CachedRepository, subject: Digest, signal: AbortSignal) {
    // This read comes first, so that it has nothing that is newer than the upstream's list.
    const page = { artifactType: null, after: null, limit: storedMax };
    const stored = await withSnapshot(store, (reader) =>
      listReferrers(reader, { repository: repository.name, subject }, page),
    );
    const tagged = await findTagged(repository, subject);
    const listed = await (await repository.upstream(signal)).listReferrers(subject, { signal });
    if (!listed.ok) return listed;
    const { descriptors } = listed.value;
    const signatures = descriptors.filter(maySign).slice(0, referrersMax);
    await Promise.all(signatures.map(({ digest }) => copy(repository, { type: "digest", digest })));
    const current = new Set([tagged, ...descriptors.map(({ digest }) => digest)]);
    for (const { digest } of stored.referrers.filter(maySign)) {
      if (!current.has(digest)) await withdraw(repository, digest);
    }
    return ok(null);
  }

  async function refreshIndexes(repository: CachedRepository, digest: Digest) {
    const indexes = await withSnapshot(store, (reader) =>
      listParents(reader, { repository: repository.name, digest }, indexesMax),
    );
    await Promise.all(indexes.map((index) => refresh(repository, index)));
    return ok(null);
  }

  async function refresh(repository: CachedRepository, digest: Digest): Promise<unknown> {
    const key = keyOf(repository, digest);
    const lastMs = refreshedMs.get(key) ?? Number.NEGATIVE_INFINITY;
    if (env.clock.monotonic() - lastMs < refreshEveryMs) return;
    return flights.run(key, async () => {
      await Promise.all([
        tasks.run(null, () => copyTagged(repository, digest)),
        tasks.run(manifestTimeoutMs, (signal) => copyReferrers(repository, digest, signal)),
        tasks.run(null, () => refreshIndexes(repository, digest)),
      ]);
      refreshedMs.set(key, env.clock.monotonic());
    });
  }

  return {
    refresh,
    expire: (repository, digest) => void refreshedMs.delete(keyOf(repository, digest)),
  };
}
