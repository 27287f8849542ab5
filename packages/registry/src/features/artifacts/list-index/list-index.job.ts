// Decides whether a list may use the list index, and rebuilds the index in the background where it may not.
//
// Counts in the list's own snapshot show whether an older release has pushed or deleted something. Its pulls
// leave no such trace. So a process uses a repository's order by pull time only after it has compared the
// rows with the pull times itself, and only while it watches that no older registry is running.

import { type Env, errorMessage, ok } from "@sampan/env";
import { onTicks, runPeriodically } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Reader, Snapshot, Store, Timestamp } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { indexedMark, listsBuiltKey, type Order } from "../../../content/manifests/list-rows.ts";
import { countArtifacts } from "../../../content/manifests/push-times.ts";
import { listRepositoryNames } from "../../../content/repositories/repositories.ts";
import type { ProjectName } from "../../../core/project-name.ts";
import { isStoreFailure, runTransaction } from "../../../meta/outcome.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import { isReadOnly } from "../../configuration/configuration.store.ts";
import { listCounters } from "../../pulls/counters.store.ts";
import { isComplete, isInStep, repairRows } from "./repair.store.ts";

export interface ListIndex {
  /** Returns true if the rows of the order are exact in this snapshot. Otherwise it plans their repair. */
  hasOrder(reader: Snapshot, repository: RepositoryName, order: Order): Promise<boolean>;
  /** Returns true if each chart of the project has its row. Otherwise it plans their repair. */
  hasCharts(reader: Snapshot, project: ProjectName): Promise<boolean>;
  /** Reports a row that differs from its artifact. */
  distrust(repository: RepositoryName): void;
  run(signal: AbortSignal): Promise<void>;
}

const tickMs = 2_000;
/** An older registry may have come and gone in a longer gap between two looks. */
const gapMsMax = 10_000;
/** The watch ends if no list has been ordered by pull time for this long. */
const watchMs = 60 * 60_000;
/** The first build leaves the start of the process alone, and a repair is repeated no sooner. */
const restMs = 60_000;
const pauseMs = 5;
/** The limit of each set of names. A request beyond it is dropped, and repeated by a later list. */
const namesMax = 10_000;
const repositoriesPage = 100;
/** A smaller installation is checked at every start. */
const builtArtifactsMin = 1_000;

export interface ListIndexDeps {
  readonly store: Store;
  /** See `PullCounter.flushAll`. It also forgets the registries that do not answer. */
  readonly flushPulls?: (sinceMs: number) => Promise<void>;
}

/** A repository with fewer than `artifactsMin` artifacts is scanned, which takes fewer requests. */
export function createListIndex(
  env: Env,
  { store, flushPulls }: ListIndexDeps,
  { artifactsMin = 100 }: { readonly artifactsMin?: number } = {},
): ListIndex {
  const { clock } = env;
  const dueRepositories = new Set<RepositoryName>();
  const dueProjects = new Set<ProjectName>();
  const repairedMs = new BoundedCache<string, number>({ max: namesMax });
  /** From when each order by pull time is exact. A new map replaces it if a pull may have been missed. */
  let verified = new Map<RepositoryName, Timestamp>();
  let lookedMs = Number.NEGATIVE_INFINITY;
  let watchEndsMs = Number.NEGATIVE_INFINITY;

  function plan<Name extends string>(due: Set<Name>, name: Name): false {
    if (due.size < namesMax) due.add(name);
    return false;
  }

  /** Returns true if every running registry moves the rows of its pulls. */
  async function look(reader: Reader): Promise<boolean> {
    const isSafe = (await listCounters(reader)).every(({ movesRows }) => movesRows === true);
    if (!isSafe || clock.monotonic() - lookedMs > gapMsMax) verified = new Map();
    lookedMs = clock.monotonic();
    return isSafe;
  }

  async function repair(repository: RepositoryName, signal: AbortSignal): Promise<void> {
    const isWatched = clock.monotonic() < watchEndsMs && (await withSnapshot(store, look));
    const known = verified;
    await repairRows(store, repository, () => clock.sleep(pauseMs, signal));
    if (!isWatched) return;
    await withSnapshot(store, async (reader) => {
      await look(reader);
      if (known.size < namesMax) known.set(repository, reader.startTs);
    });
  }

  /** Skips the names that were repaired a short while ago. */
  async function drain<Name extends string>(
    due: Set<Name>,
    work: (name: Name) => Promise<unknown>,
  ) {
    for (const name of [...due]) {
      if (clock.monotonic() - (repairedMs.get(name) ?? Number.NEGATIVE_INFINITY) < restMs) continue;
      try {
        await work(name);
      } finally {
        repairedMs.set(name, clock.monotonic());
        due.delete(name);
      }
    }
  }

  /** Repairs the repositories that lack rows. Returns the number of artifacts in all. */
  async function complete(project: ProjectName | null, signal: AbortSignal): Promise<number> {
    let artifacts = 0;
    let after: string | null = null;
    for (let more = true; more; ) {
      const cursor: Parameters<typeof listRepositoryNames>[1] = {
        project,
        after,
        limit: repositoriesPage,
      };
      const page = await withSnapshot(store, (reader) => listRepositoryNames(reader, cursor));
      for (const repository of page.names) {
        const isDone = await withSnapshot(store, async (reader) => {
          const count = await countArtifacts(reader, repository);
          artifacts += count;
          // Accessories are not counted, and one of them may be a chart.
          return count > 0 && isComplete(reader, { repository });
        });
        if (!isDone) await repair(repository, signal);
        await drain(dueRepositories, (each) => repair(each, signal));
        await clock.sleep(pauseMs, signal);
        after = repository;
      }
      more = page.more;
    }
    return artifacts;
  }

  async function build(signal: AbortSignal): Promise<void> {
    if ((await withSnapshot(store, (reader) => reader.get(listsBuiltKey()))) !== null) return;
    if ((await complete(null, signal)) < builtArtifactsMin) return;
    await runTransaction(store, async (each) => ok(each.put(listsBuiltKey(), indexedMark)));
  }

  function everyTick(signal: AbortSignal, work: () => Promise<unknown>): Promise<void> {
    const run = () =>
      work().then(
        () => {},
        (error: unknown) => {
          if (signal.aborted) return;
          if (!isStoreFailure(error)) throw error;
          env.log.debug("cannot update the list index", { error: errorMessage(error) });
        },
      );
    return runPeriodically(onTicks(clock), { intervalMs: tickMs, run }, signal);
  }

  return {
    async hasOrder(reader, repository, order) {
      if ((await countArtifacts(reader, repository)) < artifactsMin) return false;
      if (order === "pull_time") {
        watchEndsMs = clock.monotonic() + watchMs;
        if (!(await look(reader))) return false;
        const since = verified.get(repository);
        if (since === undefined) return plan(dueRepositories, repository);
        if (reader.startTs < since) return false;
      }
      return (await isInStep(reader, repository, order)) || plan(dueRepositories, repository);
    },
    async hasCharts(reader, project) {
      return (await isComplete(reader, { project })) || plan(dueProjects, project);
    },
    distrust(repository) {
      verified.delete(repository);
      plan(dueRepositories, repository);
    },
    async run(signal) {
      let buildMs = clock.monotonic() + restMs;
      let askedMs = clock.monotonic();
      const watching = everyTick(signal, async () => {
        if (clock.monotonic() >= watchEndsMs || (await withSnapshot(store, look))) return;
        // An older registry that was killed has left its record behind.
        if (clock.monotonic() - askedMs < restMs) return;
        askedMs = clock.monotonic();
        await flushPulls?.(askedMs);
      });
      const repairing = everyTick(signal, async () => {
        const isBuildDue = clock.monotonic() >= buildMs;
        if (!isBuildDue && dueRepositories.size + dueProjects.size === 0) return;
        if (isBuildDue) buildMs = clock.monotonic() + restMs;
        if (await isReadOnly(store)) return;
        await drain(dueRepositories, (repository) => repair(repository, signal));
        await drain(dueProjects, (project) => complete(project, signal));
        if (!isBuildDue) return;
        await build(signal);
        buildMs = Number.POSITIVE_INFINITY;
      });
      await Promise.all([watching, repairing]);
    },
  };
}
