// Decides which manifest answers a request. A digest is fetched only if it is missing. A cached tag is
// revalidated with HEAD, which Docker Hub does not count as a pull. A client waits only briefly for that;
// the revalidation then continues in the background, so a slow upstream still updates the cache.
//
// A moved tag keeps its cached image until the new one is stored. Meanwhile the new one is served only
// if its download is making progress and has not failed before.

import { type Env, ok } from "@sampan/env";
import { SingleFlight, waitAtMost } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest, Reference, Tag } from "@sampan/oci/model";
import { isReadOnly, withSnapshot } from "../../base/index.ts";
import { readImmutableTags, statManifest } from "../../content/index.ts";
import { type Fill, keyOf, type ManifestFills } from "./manifest-fills.ts";
import type { CacheDeps, CachedRepository, Fetched } from "./upstream.ts";
import { fetchFailed, isBlockedUpstream, keepsDeleted } from "./upstream.ts";

export interface Resolved {
  /** `stale`: the cached copy is served although the upstream has not confirmed it. */
  readonly result: "hit" | "miss" | "stale";
  readonly digest: Digest;
  /** Null if the manifest is stored. */
  readonly fill: Fill | null;
  /** The stored manifest that the fill is to replace under the tag. */
  readonly previous?: Digest;
}

/** The new image of a moved tag, which could not be fetched or stored. */
interface FailedMove {
  /** Null if the upstream did not name it. */
  readonly digest: Digest | null;
  /** The first is number 0. */
  readonly attempt: number;
  /** The monotonic time of the next attempt. */
  readonly retryMs: number;
}

/** Returns true if the image was stored, or can be passed through. */
export function isServable(stored: Fetched<null>): boolean {
  return stored.ok || stored.error.code === "quota-exceeded";
}

export interface Revalidation {
  resolve(repository: CachedRepository, reference: Reference): Promise<Fetched<Resolved>>;
  /** How long a request that can be answered from the cache should wait for the upstream. */
  waitMs(repository: CachedRepository): number;
}

export interface RevalidationOptions {
  /** How long a client waits for a revalidation while the upstream is healthy. */
  readonly revalidationWaitMs?: number | undefined;
}

const healthyWaitMs = 3_000;
/** The wait is shorter from a failure until the next success. */
const failingWaitShare = 0.1;
const headTimeoutMs = 10_000;
/** After a 429, cached tags are not revalidated for the time in `Retry-After`, within these limits. */
const pauseMsDefault = 10_000;
const pauseMsMax = 300_000;
/** The pause between the attempts to cache a moved tag. */
const moveBackoff = { firstMs: 1_000, maxMs: pauseMsMax };
/** Beyond this many failed moves the least recently used is forgotten. */
const failedMovesMax = 10_000;
/** A download counts as stalled after this share of the wait without any bytes. */
const stalledShare = 0.5;

export function createRevalidation(
  env: Env,
  deps: CacheDeps & { readonly fills: ManifestFills },
  { revalidationWaitMs = healthyWaitMs }: RevalidationOptions,
): Revalidation {
  const { store, tasks, fills } = deps;
  const flights = new SingleFlight<string, Fetched<Resolved>>();
  /** For each project whose upstream is failing, the time until which it is not contacted. */
  const failing = new Map<number, number>();
  const failedMoves = new BoundedCache<string, FailedMove>({ max: failedMovesMax });

  function waitMs({ project }: CachedRepository): number {
    return failing.has(project.id) ? revalidationWaitMs * failingWaitShare : revalidationWaitMs;
  }

  /** Looks at the fills first: one that ends in between has stored its manifest by then. */
  async function findCached(
    repository: CachedRepository,
    reference: Reference,
  ): Promise<Resolved | null> {
    const fill = fills.find(repository, reference);
    if (fill !== null) return { result: "miss", digest: fill.content.digest, fill };
    const stat = await withSnapshot(store, (reader) =>
      statManifest(reader, repository.name, reference),
    );
    return stat === null ? null : { result: "hit", digest: stat.digest, fill: null };
  }

  async function fetch(
    repository: CachedRepository,
    reference: Reference,
    digest: Digest | null = null,
  ): Promise<Fetched<Resolved>> {
    const fill = await fills.fetch(repository, reference, digest);
    if (!fill.ok) return fill;
    return ok({ result: "miss", digest: fill.value.content.digest, fill: fill.value });
  }

  async function revalidate(
    repository: CachedRepository,
    tag: Tag,
    cached: Resolved,
    signal: AbortSignal,
  ): Promise<Fetched<Resolved>> {
    const reference = { type: "tag", tag } as const;
    const head = await (await repository.upstream(signal)).headManifest(reference, signal);
    if (!head.ok) return head;
    const { digest } = head.value;
    if (digest === cached.digest) return ok(cached);
    const immutable = await withSnapshot(store, (reader) =>
      readImmutableTags(reader, repository.name),
    );
    if (immutable.has(tag)) return ok(cached);
    const key = keyOf(repository, tag);
    if (failedMoves.get(key)?.digest !== digest) failedMoves.delete(key);
    if (env.clock.monotonic() < (failedMoves.get(key)?.retryMs ?? 0)) {
      return ok({ ...cached, result: "stale" });
    }
    const fetched = await fetch(repository, reference, digest);
    if (fetched.ok) {
      void fetched.value.fill?.stored.then((stored) => recordMove(key, digest, isServable(stored)));
      return fetched;
    }
    recordMove(key, digest, false);
    // The HEAD has found the tag, so it is not deleted.
    const { error } = fetched;
    return error.code === "not-found" ? fetchFailed(error.code, error.message) : fetched;
  }

  function recordMove(key: string, digest: Digest | null, isDone: boolean): void {
    const before = failedMoves.get(key);
    failedMoves.delete(key);
    if (isDone) return;
    const attempt = before ? before.attempt + 1 : 0;
    const retryMs = env.clock.monotonic() + backoffMs(moveBackoff, attempt);
    failedMoves.set(key, { digest, attempt, retryMs });
  }

  /** Chooses between the tag's stored image and the one that is being fetched. */
  async function choose(repository: CachedRepository, tag: Tag, next: Resolved): Promise<Resolved> {
    const { fill } = next;
    if (fill === null) return next;
    const stat = await withSnapshot(store, (reader) =>
      statManifest(reader, repository.name, { type: "tag", tag }),
    );
    const previous = stat?.digest;
    if (previous === undefined) return next;
    if (previous === next.digest) return { ...next, fill: null };
    const leftMs = fill.startedMs + revalidationWaitMs - env.clock.monotonic();
    const stored = await waitAtMost(env, leftMs, fill.stored);
    const isMoving = env.clock.monotonic() - fill.progressMs() < revalidationWaitMs * stalledShare;
    const isPromising = isMoving && !failedMoves.has(keyOf(repository, tag));
    if (stored?.ok) return { ...next, fill: null };
    if (stored === null ? isPromising : isServable(stored)) return { ...next, previous };
    return { result: "stale", digest: previous, fill: null };
  }

  function recordOutcome({ project, name }: CachedRepository, outcome: Fetched<Resolved>): void {
    if (outcome.ok || outcome.error.code === "not-found" || isBlockedUpstream(outcome.error)) {
      failing.delete(project.id);
      return;
    }
    const { error } = outcome;
    const pauseMs = error.code === "too-many-requests" ? (error.retryAfterMs ?? pauseMsDefault) : 0;
    failing.set(project.id, env.clock.monotonic() + Math.min(pauseMs, pauseMsMax));
    env.log.warn("cannot revalidate a tag; serving the cached copy", {
      repository: name,
      ...error,
    });
  }

  /** Prefers a stored image to one whose download may never finish. */
  async function serveStale(
    repository: CachedRepository,
    reference: Reference,
    cached: Resolved,
  ): Promise<Fetched<Resolved>> {
    if (cached.fill !== null) await waitAtMost(env, waitMs(repository), cached.fill.stored);
    const stat = await withSnapshot(store, (reader) =>
      statManifest(reader, repository.name, reference),
    );
    const served = stat === null ? cached : { digest: stat.digest, fill: null };
    return ok({ ...served, result: "stale" });
  }

  return {
    waitMs,
    async resolve(repository, reference) {
      const cached = await findCached(repository, reference);
      if (cached === null) return fetch(repository, reference);
      if (reference.type === "digest") return ok(cached);
      const { id } = repository.project;
      // In read-only mode a newer image could not be stored, so a pull policy would refuse it.
      if (env.clock.monotonic() < (failing.get(id) ?? 0) || (await isReadOnly(store))) {
        return serveStale(repository, reference, cached);
      }
      const flight = flights.run(keyOf(repository, reference.tag), async () => {
        const outcome = await tasks.run(headTimeoutMs, (signal) =>
          revalidate(repository, reference.tag, cached, signal),
        );
        recordOutcome(repository, outcome);
        return outcome;
      });
      const outcome = await waitAtMost(env, waitMs(repository), flight);
      if (outcome === null && !failing.has(id)) failing.set(id, 0);
      if (outcome?.ok) return ok(await choose(repository, reference.tag, outcome.value));
      if (outcome !== null && isBlockedUpstream(outcome.error)) return outcome;
      const isDeleted = outcome?.error.code === "not-found";
      if (isDeleted && !keepsDeleted(repository.project)) return outcome;
      return serveStale(repository, reference, cached);
    },
  };
}
