// Keeps each proxy cache project within its size limit by deleting the least recently pulled artifacts.
// An artifact that alone exceeds the limit goes first, and no other is evicted to make room for it.
// A nearly full disk also takes artifacts, but only those that the upstream still has. Running images stay.
//
// Every registry process runs this loop. They choose the same artifacts in the same order, and each
// deletion checks again in its transaction, so they need no lease.

import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  Ages,
  type Fail,
  findProjectById,
  findProjects,
  isReadOnly,
  type Loop,
  loop,
  type Project,
  proxyCacheActor,
  readConfiguration,
  withSnapshot,
} from "../../base/index.ts";
import {
  atLatest,
  type Candidate,
  type CandidatePage,
  countUsage,
  deleteArtifact,
  deletionBytes,
  findProtections,
  hasChanged,
  listCandidates,
  listRepositoryNames,
  lockPulls,
  type ManifestOf,
  type Reclaimable,
  type RepositoryCursor,
  readQuota,
} from "../../content/index.ts";
import { findOversized, storedBytes } from "./oversized.store.ts";
import { keepsDeleted, limitOf } from "./upstream.ts";
import { listProxyProjects } from "./upstream-links.store.ts";

export interface EvictionDeps {
  readonly store: Store;
  /** Makes the registry processes write the pulls that they served before the monotonic time. */
  readonly flushPulls: (sinceMs: number) => Promise<void>;
}

/** Returns whether the upstream has the manifest, or null if it does not answer. */
export type IsUpstream = (manifest: ManifestOf) => Promise<boolean | null>;

export interface Eviction {
  /** Lists the artifacts of all caches that are not in use, least recently used first. */
  listReplaceable(isUpstream: IsUpstream, signal: AbortSignal): AsyncIterable<Reclaimable>;
  /** Evicts from every project that is above its limit. */
  readonly loop: Loop;
}

const intervalMs = 10_000;
/** An artifact that was stored or pulled within this time may be part of a pull in progress. */
const inUseMs = 30_000;
/** The pause for a project that is still above its limit, because all that is left must stay. */
const restMs = 30_000;
/** One pass holds the oldest artifacts in memory, up to this many. The next pass takes the rest. */
const victimsMax = 5_000;
/** An upstream that has failed, or lacks an artifact, is asked again after this long. */
const askAgainMs = 5 * 60_000;
const repositoriesPage = 500;

interface Victim extends ManifestOf {
  readonly candidate: Candidate;
  readonly usedMs: number;
}

const sizeLimitOf = (project: Project): number => limitOf(project, "proxy_cache_size_limit");

async function* repositoriesOf(
  store: Store,
  { name: project }: Project,
): AsyncGenerator<RepositoryName> {
  for (let after: string | null = null; ;) {
    const cursor: RepositoryCursor = { project, after, limit: repositoriesPage };
    const { names, more } = await withSnapshot(store, (reader) =>
      listRepositoryNames(reader, cursor),
    );
    yield* names;
    if (!more) return;
    after = names.at(-1) ?? null;
  }
}

export function createEviction(env: Env, { store, flushPulls }: EvictionDeps): Eviction {
  /** The monotonic time until which each project rests. */
  const resting = new Map<number, number>();
  /** Project names and artifacts that cannot be fetched again, with the monotonic time of that answer. */
  const irreplaceable = new BoundedCache<string, number>({ max: 2 * victimsMax });
  const evictions = env.metrics.counter("sampan_registry_proxy_cache_evictions_total", {
    help: "Artifacts that proxy cache projects deleted to stay within their size limits.",
    labels: ["project"],
  });

  /** Returns the most that was freed, or null if another process has deleted the artifact. */
  async function remove(
    project: Project,
    { repository, candidate }: Victim,
    { isPermanent = false } = {},
  ): Promise<number | null> {
    const root = { repository, digest: candidate.digest };
    const bytes = await withSnapshot(store, (reader) => deletionBytes(reader, root));
    if (bytes === null) return null;
    const deleted = await deleteArtifact(store, {
      cause: { type: "proxy-cache" },
      ...root,
      isPermanent,
      actor: proxyCacheActor,
      nowMs: env.clock.now(),
      async isKept(transaction) {
        if ((await readConfiguration(transaction)).read_only) return true;
        const current = await findProjectById(transaction, project.id);
        if (current === null || sizeLimitOf(current) > sizeLimitOf(project)) return true;
        await lockPulls(transaction, root);
        return hasChanged(transaction, root, { before: candidate, pullsCount: true });
      },
    });
    if (!deleted.ok) {
      const { error } = deleted;
      return error.code === "tag-immutable" || "protection" in error ? 0 : null;
    }
    evictions.add(1, { project: project.name });
    return bytes;
  }

  /** Returns true if the project is within its limit afterwards. */
  async function shrink(project: Project, signal: AbortSignal): Promise<boolean> {
    const beforeMs = env.clock.now() - inUseMs;
    await flushPulls(env.clock.monotonic());
    const { oversized, victims } = await listVictims(env, store, project, beforeMs);
    for (const victim of oversized.filter(({ usedMs }) => usedMs < beforeMs)) {
      if (signal.aborted || (await isReadOnly(store))) return false;
      if (!(await remove(project, victim))) continue;
      const { repository, digest } = victim;
      const message = "evicted an image that is larger than the size limit of its proxy cache";
      env.log.info(message, { repository, digest, limitBytes: sizeLimitOf(project) });
    }
    // An oversized artifact that is in use or immutable stays, but does not count against the others.
    const exemptBytes = await withSnapshot(store, (reader) => storedBytes(reader, oversized));
    const excessBytes = (): Promise<number> =>
      withSnapshot(store, async (reader) => {
        const usage = await countUsage(reader, project.name, Number.POSITIVE_INFINITY);
        return usage.bytes - exemptBytes - sizeLimitOf(project);
      });
    let leftBytes = await excessBytes();
    for (const victim of victims) {
      if (leftBytes <= 0 || signal.aborted || (await isReadOnly(store))) break;
      // Shared layers stay, so only a new count can show that enough was freed.
      leftBytes -= (await remove(project, victim)) ?? leftBytes;
      if (leftBytes <= 0) leftBytes = await excessBytes();
    }
    return leftBytes <= 0 && exemptBytes === 0;
  }

  const listCaches = (): Promise<readonly Project[]> =>
    withSnapshot(store, async (reader) => findProjects(reader, await listProxyProjects(reader)));

  async function* listReplaceable(
    isUpstream: IsUpstream,
    signal: AbortSignal,
  ): AsyncGenerator<Reclaimable> {
    const startMs = env.clock.monotonic();
    const mustStay = (name: string) =>
      startMs - (irreplaceable.get(name) ?? Number.NEGATIVE_INFINITY) < askAgainMs;
    let oldest: (Victim & { readonly project: Project })[] = [];
    for (const project of await listCaches()) {
      if (keepsDeleted(project) || mustStay(project.name)) continue;
      const { victims } = await listVictims(env, store, project, env.clock.now() - inUseMs);
      oldest.push(...victims.map((victim) => ({ ...victim, project })));
      oldest = oldest.sort((a, b) => a.usedMs - b.usedMs).slice(0, victimsMax);
    }
    for (const { project, ...victim } of oldest) {
      const name = `${victim.repository}@${victim.digest}`;
      if (signal.aborted || mustStay(project.name) || mustStay(name)) continue;
      yield {
        bytes: (await withSnapshot(store, (reader) => deletionBytes(reader, victim))) ?? 0,
        async remove() {
          await flushPulls(startMs);
          const isThere = await isUpstream(victim);
          if (isThere && (await remove(project, victim, { isPermanent: true }))) return true;
          irreplaceable.set(isThere === null ? project.name : name, env.clock.monotonic());
          return false;
        },
      };
    }
  }

  async function run(signal: AbortSignal, fail: Fail): Promise<void> {
    const projects = await listCaches();
    for (const [id, untilMs] of resting) if (untilMs <= env.clock.monotonic()) resting.delete(id);
    for (const project of projects) {
      const limitBytes = sizeLimitOf(project);
      if (limitBytes === Number.POSITIVE_INFINITY || resting.has(project.id)) continue;
      const { usedBytes } = await withSnapshot(store, (reader) => readQuota(reader, project.name));
      if (usedBytes <= limitBytes || signal.aborted || (await isReadOnly(store))) continue;
      const isWithin = await shrink(project, signal).catch((error) =>
        fail(error, { project: project.name }),
      );
      if (isWithin !== true) resting.set(project.id, env.clock.monotonic() + restMs);
    }
  }

  return {
    listReplaceable,
    loop: loop({
      name: "proxy cache eviction",
      effects: ["deletes-by-rule"],
      everyMs: intervalMs,
      delayMs: intervalMs,
      run,
    }),
  };
}

/** Returns the oversized artifacts, and the others that are not in use, least recently used first. */
async function listVictims(
  env: Env,
  store: Store,
  project: Project,
  beforeMs: number,
): Promise<{ oversized: Victim[]; victims: Victim[] }> {
  const ages = new Ages(env.clock);
  await withSnapshot(store, (reader) => ages.load(reader));
  const oversized: Victim[] = [];
  let victims: Victim[] = [];
  const oldest = () => victims.sort((a, b) => a.usedMs - b.usedMs).slice(0, victimsMax);
  for await (const repository of repositoriesOf(store, project)) {
    let after: Digest | null = null;
    do {
      const from: Digest | null = after;
      const page: CandidatePage = await withSnapshot(store, (reader) =>
        listCandidates(reader, repository, from),
      );
      const all = page.candidates.map((candidate) => {
        const { repushedMs, pulledMs } = atLatest(ages, candidate);
        const usedMs = Math.max(repushedMs, pulledMs);
        return { repository, digest: candidate.digest, candidate, usedMs };
      });
      const large = await withSnapshot(store, (reader) =>
        findOversized(reader, all, sizeLimitOf(project)),
      );
      oversized.push(...large.slice(0, victimsMax - oversized.length));
      const idle = all.filter((each) => each.usedMs < beforeMs && !large.includes(each));
      const protections = await withSnapshot(store, (reader) => findProtections(reader, idle));
      victims.push(...idle.filter((_, at) => protections[at] === null));
      if (victims.length > 2 * victimsMax) victims = oldest();
      after = page.next;
    } while (after !== null);
  }
  await ages.save(store);
  return { oversized, victims: oldest() };
}
