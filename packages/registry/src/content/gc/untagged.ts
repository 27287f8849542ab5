// Scans all repositories for untagged manifests that can be deleted (untagged.store.ts). The
// garbage collection job uses it to delete them or, in a dry run, to count them.

import { type Env, errorMessage } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  Ages,
  type Cause,
  FinalJobError,
  ignoreUnreadable,
  isFuture,
  isReadOnly,
  isUnreadable,
  readAge,
  withSnapshot,
} from "../../base/index.ts";
import { deleteArtifact, immutableIn } from "../artifacts/deletion/artifact-removal.store.ts";
import { planDeletion } from "../artifacts/deletion/dependants.store.ts";
import { readImmutableTags } from "../immutability/immutable-tags.store.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { listManifests } from "../manifests/manifests.ts";
import type { RepositoryCursor } from "../repositories/repositories.ts";
import { listRepositoryNames } from "../repositories/repositories.ts";
import { findProtection, type Protection } from "../running/protection.store.ts";
import { hasTrash } from "../trash/entries/capture.store.ts";
import { readSparedUntil, sparedMs } from "../trash/restored.store.ts";
import { restampPushes } from "./future-pushes.store.ts";
import {
  isManifestNeeded,
  type ManifestSet,
  manifestName,
  mayBeUntagged,
  ownBlobs,
} from "./untagged.store.ts";

export interface UntaggedWalk {
  /** Manifests pushed since then stay. Wall clock, milliseconds since the epoch. */
  readonly sinceMs: number;
  readonly actor: string;
  readonly cause?: Cause;
  found(manifest: ManifestOf): void;
  /** Called for an untagged manifest that stays because it was restored. */
  spared?(manifest: ManifestOf, untilMs: number): void;
  /** Called for one that stays because it runs, or may run. */
  kept?(manifest: ManifestOf, protection: Protection): void;
}

const repositoriesPage = 500;
const manifestsPage = 100;
/** Pause between two pages, so that requests are not starved. */
const breathMs = 1;

interface UntaggedDeps {
  readonly env: Env;
  readonly store: Store;
  readonly signal: AbortSignal;
}

export async function deleteUntagged(deps: UntaggedDeps, walk: UntaggedWalk): Promise<void> {
  const { env, store } = deps;
  const criteria = { sinceMs: walk.sinceMs, gone: new Set<string>(), restamps: true };
  await eachRepository(deps, (repository) =>
    eachUnneeded(deps, { ...criteria, repository }, async (manifest) => {
      if (await isReadOnly(store)) {
        throw new FinalJobError("cannot delete untagged images: the registry is read-only");
      }
      if (await isSpared(deps, walk, manifest)) return;
      // A manifest that is needed after all, or whose deletion fails, is left to the next run.
      const deleted = await deleteArtifact(store, {
        ...manifest,
        actor: walk.actor,
        cause: walk.cause ?? { type: "gc" },
        nowMs: env.clock.now(),
        keepSinceMs: walk.sinceMs,
        onDeleted: walk.found,
      });
      if (!deleted.ok && deleted.error.code === "manifest-in-use" && deleted.error.protection)
        walk.kept?.(manifest, deleted.error.protection);
    }),
  );
}

/** A restore after this check counts as a recent push, which the deleting transaction sees. */
async function isSpared(
  { env, store }: UntaggedDeps,
  walk: Pick<UntaggedWalk, "spared">,
  of: ManifestOf,
): Promise<boolean> {
  const [untilMs = 0] = await withSnapshot(store, (reader) =>
    readSparedUntil(reader, of.repository, [of.digest]),
  );
  if (untilMs === 0 || (await readAge(env.clock, store, [untilMs - sparedMs])) >= sparedMs)
    return false;
  walk.spared?.(of, untilMs);
  return true;
}

export interface UntaggedEstimate {
  readonly manifests: number;
  readonly blobs: number;
  /** Total size of the blobs. */
  readonly bytes: number;
}

/** The estimate omits further manifests, and the blobs that only they reference. */
const estimatedMax = 100_000;

/**
 * Counts what `deleteUntagged` would delete, and the blobs that nothing else references, except for
 * what would go to a recycle bin.
 */
export async function estimateUntagged(
  deps: UntaggedDeps,
  walk: Omit<UntaggedWalk, "actor">,
): Promise<UntaggedEstimate> {
  const gone = new Map<string, ManifestOf>();
  const binned = new Set<RepositoryName>();
  await eachRepository(deps, (repository) =>
    eachUnneeded(deps, { repository, sinceMs: walk.sinceMs, gone }, async (root) => {
      if (gone.has(manifestName(root)) || gone.size >= estimatedMax) return;
      if (await isSpared(deps, walk, root)) return;
      const protection = await withSnapshot(deps.store, (reader) =>
        findProtection(reader, root, { cause: walk.cause }),
      );
      if (protection !== null) return walk.kept?.(root, protection);
      const manifests = await withSnapshot(deps.store, async (reader) => {
        const plan = await planDeletion(reader, root, { gone, keepSinceMs: walk.sinceMs });
        if (await hasTrash(reader, repository)) binned.add(repository);
        const immutable = await readImmutableTags(reader, repository);
        return immutableIn(plan, immutable) === null ? plan.manifests : [];
      });
      for (const manifest of manifests) {
        gone.set(manifestName(manifest), manifest);
        walk.found(manifest);
      }
    }),
  );
  for (const [name, { repository }] of gone) {
    if (binned.has(repository)) gone.delete(name);
  }
  const seen = new Set<Digest>();
  let blobs = 0;
  let bytes = 0;
  for (const manifest of gone.values()) {
    deps.signal.throwIfAborted();
    const own = await withSnapshot(deps.store, (reader) =>
      ownBlobs(reader, manifest, { gone, seen }),
    );
    blobs += own.size;
    for (const size of own.values()) bytes += size;
  }
  return { manifests: gone.size, blobs, bytes };
}

async function eachRepository(
  { env, store, signal }: UntaggedDeps,
  visit: (repository: RepositoryName) => Promise<void>,
): Promise<void> {
  let after: string | null = null;
  for (;;) {
    const cursor: RepositoryCursor = { project: null, after, limit: repositoriesPage };
    const page = await withSnapshot(store, (reader) => listRepositoryNames(reader, cursor));
    for (const name of page.names) {
      signal.throwIfAborted();
      await visit(name).catch((error: unknown) => {
        if (!isUnreadable(error)) throw error;
        const fields = { repository: name, error: errorMessage(error) };
        env.log.warn("garbage collection skipped a repository with an unreadable record", fields);
      });
    }
    after = page.names.at(-1) ?? null;
    if (!page.more) return;
  }
}

async function eachUnneeded(
  { env, store, signal }: UntaggedDeps,
  of: {
    readonly repository: RepositoryName;
    readonly sinceMs: number;
    readonly gone: ManifestSet;
    readonly restamps?: boolean;
  },
  visit: (manifest: ManifestOf) => Promise<void>,
): Promise<void> {
  const { repository } = of;
  const ages = new Ages(env.clock);
  let after: Digest | null = null;
  for (;;) {
    const cursor: { after: Digest | null; limit: number } = { after, limit: manifestsPage };
    const page = await withSnapshot(store, async (reader) => {
      const { manifests, more } = await listManifests(reader, repository, cursor);
      if (cursor.after === null) await ages.load(reader);
      const old = manifests.filter(
        ({ pushedMs }) => isFuture(env.clock, pushedMs) || ages.latestMs(pushedMs) < of.sinceMs,
      );
      const untagged = await mayBeUntagged(reader, repository, old);
      const unneeded = await unneededOf(reader, untagged, of);
      return { untagged, unneeded, last: manifests.at(-1)?.digest ?? null, more };
    });
    for (const manifest of page.unneeded) {
      signal.throwIfAborted();
      await visit(manifest).catch(ignoreUnreadable);
    }
    if (of.restamps) await restampPushes(env.clock, store, { ...of, manifests: page.untagged });
    await ages.save(store);
    after = page.last;
    if (!page.more) return;
    await env.clock.sleep(breathMs, signal);
  }
}

/** Concurrent checks. The limit is low so that requests still get disk time. */
const looksTogether = 8;

async function unneededOf(
  reader: Reader,
  manifests: readonly { readonly digest: Digest }[],
  of: Parameters<typeof isManifestNeeded>[2] & { readonly repository: RepositoryName },
): Promise<ManifestOf[]> {
  const unneeded: ManifestOf[] = [];
  for (let from = 0; from < manifests.length; from += looksTogether) {
    const some = manifests
      .slice(from, from + looksTogether)
      .map(({ digest }): ManifestOf => ({ repository: of.repository, digest }));
    const are = await Promise.all(
      some.map((each) => isManifestNeeded(reader, each, of).catch(ignoreUnreadable)),
    );
    // A manifest with an unreadable record is kept.
    unneeded.push(...some.filter((_, index) => are[index] === false));
  }
  return unneeded;
}
