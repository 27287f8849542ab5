// Fetches manifests from an upstream registry and stores them. An image is stored only after all its
// blobs, as in a push; until then its manifest is served from memory. An index is stored without its
// children, so that only the platforms that clients pull are downloaded. If it replaces a cached tag,
// it first waits for the platforms that the tag had.

import { type Env, err, ok, ownBytes } from "@sampan/env";
import { forEachConcurrently, SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import type { Descriptor, Digest, Manifest, Reference, Tag } from "@sampan/oci/model";
import { formatReference, parseManifest, requiredBlobs } from "@sampan/oci/model";
import type { RemoteManifest } from "@sampan/oci/remote";
import { type BlobStore, isReadOnly, proxyCacheActor, withSnapshot } from "../../base/index.ts";
import {
  locateBlob,
  type ManifestContent,
  manifestInlineBytesMax,
  putManifest,
  readQuotas,
  unlimitedBytes,
} from "../../content/index.ts";
import type { BlobDownloads } from "./blob-downloads.ts";
import { neededChildren } from "./cached-platforms.ts";
import type { CacheDeps, CachedRepository, Fetched } from "./upstream.ts";
import { fetchFailed, storageThrew, storeFailed } from "./upstream.ts";

/** A manifest that was fetched and is being stored. */
export interface Fill {
  readonly content: RemoteManifest;
  readonly isIndex: boolean;
  readonly stored: Promise<Fetched<null>>;
  /** False if the manifest came from an earlier attempt, without a request to the upstream. */
  readonly isRequested: boolean;
  /** On the monotonic clock. */
  readonly startedMs: number;
  /** The monotonic time at which bytes of the image last arrived, or -Infinity. */
  progressMs(): number;
}

export interface ManifestFills {
  /** Returns the unfinished fill for a tag or digest, or null. */
  find(repository: CachedRepository, reference: Reference): Fill | null;
  /**
   * Gets the manifest from the upstream and starts to store it, with its tag. `digest` is the tag's
   * digest upstream, if it is known.
   */
  fetch(
    repository: CachedRepository,
    reference: Reference,
    digest?: Digest | null,
  ): Promise<Fetched<Fill>>;
}

export const manifestTimeoutMs = 20_000;
/** The limit on the manifests that wait in memory for their blobs. Further misses get a 429. */
const pendingBytesMax = 64 * 1024 * 1024;
/** Manifests that could not be stored stay in memory up to this size, least recently used first out. */
const unstoredBytesMax = 8 * 1024 * 1024;
/** The blobs of one image that are downloaded concurrently, unless clients request more. */
const blobsTogether = 3;

interface Pending {
  readonly repository: CachedRepository;
  readonly content: RemoteManifest;
  readonly manifest: Manifest;
  readonly tag: Tag | null;
  /** The downloads and fills that it has waited for so far. */
  readonly parts: Pick<Fill, "progressMs">[];
}

/** An image beyond the quota can still be passed through, so any other failure takes precedence. */
function worstOf(outcomes: readonly Fetched<null>[]): Fetched<null> {
  const failures = outcomes.filter((outcome) => !outcome.ok);
  return failures.find(({ error }) => error.code !== "quota-exceeded") ?? failures[0] ?? ok(null);
}

async function storeBlobs(
  downloads: BlobDownloads,
  { repository, parts }: Pending,
  blobs: readonly Descriptor[],
): Promise<Fetched<null>> {
  let outcome: Fetched<null> = ok(null);
  await forEachConcurrently(blobs, blobsTogether, async (blob) => {
    if (!outcome.ok) return;
    const download = downloads.fetch(repository, blob.digest, blob.size);
    parts.push(download);
    const stored = await download.stored;
    outcome = worstOf([outcome, stored]);
  });
  return outcome;
}

export function createManifestFills(
  env: Env,
  deps: CacheDeps & { readonly downloads: BlobDownloads },
): ManifestFills {
  const { store, blobs, tasks, downloads } = deps;
  const fills = new Map<string, Fill>();
  const fetches = new SingleFlight<string, Fetched<Fill>>();
  /** Another attempt therefore needs no GET, which Docker Hub would count as a pull. */
  const unstored = new BoundedCache<string, RemoteManifest>({
    max: unstoredBytesMax,
    sizeOf: ({ bytes }) => bytes.length,
  });
  let pendingBytes = 0;

  async function storeChildren(pending: Pending): Promise<Fetched<null>> {
    const { repository, manifest, tag, parts } = pending;
    if (manifest.type !== "index" || tag === null) return ok(null);
    const move = { repository: repository.name, tag, children: manifest.children };
    const needed = await withSnapshot(store, (reader) => neededChildren(reader, blobs, move));
    const outcomes = needed.map(async ({ digest }) => {
      const running = fills.get(keyOf(repository, digest));
      const fill = running ? ok(running) : await fetch(repository, { type: "digest", digest });
      if (!fill.ok) return fill;
      parts.push(fill.value);
      return fill.value.stored;
    });
    return worstOf(await Promise.all(outcomes));
  }

  async function storeManifest(pending: Pending): Promise<Fetched<null>> {
    const { repository, manifest } = pending;
    if (await isReadOnly(store)) return err({ code: "read-only" });
    const fits = await checkQuota(store, pending);
    // If the image does not fit, only its failed blobs are tried, to learn if it can be passed through.
    const wanted = [...requiredBlobs(manifest)].filter(
      ({ digest }) => fits.ok || downloads.hasFailed(repository, digest),
    );
    const complete = worstOf([
      fits,
      await storeBlobs(downloads, pending, wanted),
      await storeChildren(pending),
    ]);
    return complete.ok ? commitManifest(pending).catch(storageThrew) : complete;
  }

  async function commitManifest(pending: Pending): Promise<Fetched<null>> {
    const { repository, content, manifest, tag } = pending;
    // The mode may have changed during the download.
    if (await isReadOnly(store)) return err({ code: "read-only" });
    const stored = await storeContent(blobs, content.bytes);
    // The tag may have moved during the download, and must not be moved back.
    const hasTag = tag !== null && fills.get(keyOf(repository, tag))?.content === content;
    const pushed = await putManifest(store, {
      repository: repository.name,
      tags: hasTag ? [tag] : [],
      digest: content.digest,
      manifest,
      bytes: content.bytes.length,
      content: stored,
      sparse: true,
      actor: proxyCacheActor,
      cause: { type: "proxy-cache" },
      nowMs: env.clock.now(),
    });
    if (!pushed.ok) return storeFailed(pushed.error);
    if (pushed.value.surplus !== null) await blobs.delete(pushed.value.surplus);
    return ok(null);
  }

  function startFill(pending: Pending, isRequested: boolean): Fill {
    const { repository, content, manifest, tag } = pending;
    const keys = [content.digest, ...(tag === null ? [] : [tag])].map((name) =>
      keyOf(repository, name),
    );
    pendingBytes += content.bytes.length;
    const stored = tasks
      .run(null, () => storeManifest(pending))
      .then((result) => {
        pendingBytes -= content.bytes.length;
        for (const key of keys) if (fills.get(key) === fill) fills.delete(key);
        if (result.ok) unstored.delete(keyOf(repository, content.digest));
        else
          unstored.set(keyOf(repository, content.digest), {
            ...content,
            bytes: ownBytes(content.bytes),
          });
        if (!result.ok && result.error.code !== "read-only") {
          const fields = { repository: repository.name, digest: content.digest, ...result.error };
          env.log.warn("cannot cache an artifact of the upstream registry", fields);
        }
        return result;
      });
    const fill: Fill = {
      content,
      isIndex: manifest.type === "index",
      stored,
      isRequested,
      startedMs: env.clock.monotonic(),
      progressMs: () =>
        pending.parts.reduce(
          (last, part) => Math.max(last, part.progressMs()),
          Number.NEGATIVE_INFINITY,
        ),
    };
    for (const key of keys) fills.set(key, fill);
    return fill;
  }

  async function fetchManifest(
    repository: CachedRepository,
    reference: Reference,
    digest: Digest | null,
    signal: AbortSignal,
  ): Promise<Fetched<Fill>> {
    if (pendingBytes >= pendingBytesMax) {
      return err({ code: "busy", message: "too many images are being cached" });
    }
    const known = digest === null ? undefined : unstored.get(keyOf(repository, digest));
    const fetched = known
      ? ok(known)
      : await (await repository.upstream(signal)).getManifest(reference, signal);
    if (!fetched.ok) return fetched;
    const parsed = parseManifest(fetched.value.bytes, fetched.value.mediaType);
    if (!parsed.ok) return fetchFailed(parsed.error.code, parsed.error.message);
    const manifest = parsed.value;
    const content = { ...fetched.value, mediaType: manifest.mediaType };
    const tag = reference.type === "tag" ? reference.tag : null;
    return ok(startFill({ repository, content, manifest, tag, parts: [] }, !known));
  }

  function fetch(repository: CachedRepository, reference: Reference, digest: Digest | null = null) {
    const known = reference.type === "digest" ? reference.digest : digest;
    return fetches.run(keyOf(repository, formatReference(reference)), () =>
      tasks.run(manifestTimeoutMs, (signal) => fetchManifest(repository, reference, known, signal)),
    );
  }

  return {
    find: (repository, reference) =>
      fills.get(keyOf(repository, formatReference(reference))) ?? null,
    fetch,
  };
}

/** Avoids downloading an image that cannot fit. The commits make the binding checks. */
async function checkQuota(store: Store, pending: Pending): Promise<Fetched<null>> {
  return withSnapshot(store, async (reader) => {
    const [quota] = await readQuotas(reader, [pending.repository.project.name]);
    if (quota === undefined || quota.hardBytes === unlimitedBytes) return ok(null);
    const added = new Map<Digest, number>();
    for (const { digest, size } of requiredBlobs(pending.manifest)) {
      if ((await locateBlob(reader, digest)) === null) added.set(digest, size);
    }
    const addedBytes = [...added.values()].reduce((sum, size) => sum + size, 0);
    const { usedBytes, hardBytes } = quota;
    if (addedBytes === 0 || usedBytes + addedBytes <= hardBytes) return ok(null);
    return err({ code: "quota-exceeded", addedBytes, usedBytes, hardBytes });
  });
}

/** If the manifest is not stored after all, the orphan sweep deletes the bytes. */
async function storeContent(blobs: BlobStore, bytes: Uint8Array): Promise<ManifestContent> {
  if (bytes.length <= manifestInlineBytesMax) return { type: "inline", bytes };
  const upload = await blobs.create();
  await upload
    .append(bytes)
    .then(() => upload.commit())
    .finally(() => upload.close());
  return { type: "location", location: upload.location };
}

/** The id tells a project from a deleted one of the same name. */
export function keyOf({ project, name }: CachedRepository, reference: string): string {
  return `${project.id} ${name} ${reference}`;
}
