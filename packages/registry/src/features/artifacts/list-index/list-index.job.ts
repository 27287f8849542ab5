// Decides whether a list may use the list index, and rebuilds the index in the background where it may not.
//
// Counts in the list's own snapshot show whether an older release has pushed or deleted an artifact. Its
// pulls, its accessories and some changes of tags leave no such trace. So a process uses the rows that depend
// on those only after it has compared them with the records itself, and only while it watches that no older
// registry is running. It compares them again from time to time, because the watch can miss one.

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
import {
  areTagsInStep,
  isComplete,
  isInStep,
  projectReferrersRange,
  repairReferringCharts,
  repairRows,
} from "./repair.store.ts";
import { type ListName, listWanted, setWanted } from "./wanted.store.ts";

export interface ListIndex {
  /** Returns true if the rows of the order are exact in this snapshot. Otherwise it plans their repair. */
  hasOrder(reader: Snapshot, repository: RepositoryName, order: Order): Promise<boolean>;
  /** Like `hasOrder`, for the rows of tags and of untagged artifacts. */
  hasTags(reader: Snapshot, repository: RepositoryName): Promise<boolean>;
  /** Returns true if each chart of the project has its row. Otherwise it plans their repair. */
  hasCharts(reader: Snapshot, project: ProjectName): Promise<boolean>;
  /** Reports a row that differs from its artifact. */
  distrust(repository: RepositoryName): void;
  run(signal: AbortSignal): Promise<void>;
}

const tickMs = 2_000;
/** An older registry may have come and gone in a longer gap between two looks. */
const gapMsMax = 10_000;
/** Rows are no longer compared if no list has needed that for this long. A weekly script still does. */
const wantedMs = 8 * 24 * 60 * 60_000;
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

export interface ListIndexOptions {
  /** A repository with fewer artifacts is scanned, which takes fewer requests. */
  readonly artifactsMin?: number;
  /** The time between two comparisons of the same rows. */
  readonly compareEveryMs?: number;
}

interface Comparison {
  /** The rows are exact from this timestamp on. */
  readonly since: Timestamp;
  readonly endedMs: number;
}

const isRepository = (name: ListName): name is RepositoryName => name.includes("/");

export function createListIndex(
  env: Env,
  { store, flushPulls }: ListIndexDeps,
  { artifactsMin = 100, compareEveryMs = 6 * 60 * 60_000 }: ListIndexOptions = {},
): ListIndex {
  const { clock } = env;
  const dueRepositories = new Set<RepositoryName>();
  const dueProjects = new Set<ProjectName>();
  const repairedMs = new BoundedCache<string, number>({ max: namesMax });
  /** When a list last needed each comparison, by the wall clock. */
  const wanted = new Map<ListName, number>();
  /** A new map replaces it if a write of an older registry may have been missed. */
  let verified = new Map<ListName, Comparison>();
  let lookedMs = Number.NEGATIVE_INFINITY;
  let isSafe = false;

  function plan(name: ListName): false {
    const due: Set<ListName> = isRepository(name) ? dueRepositories : dueProjects;
    if (due.size < namesMax) due.add(name);
    return false;
  }

  /** Returns true if every running registry writes the rows. */
  async function look(reader: Reader): Promise<boolean> {
    const counters = await listCounters(reader);
    isSafe = counters.every(({ movesRows }) => movesRows === true);
    if (!isSafe || clock.monotonic() - lookedMs > gapMsMax) verified = new Map();
    lookedMs = clock.monotonic();
    return isSafe;
  }

  async function isVerified(reader: Snapshot, name: ListName): Promise<boolean> {
    if (wanted.size >= namesMax && !wanted.has(name)) return false;
    wanted.set(name, Math.floor(clock.now()));
    if (!(await look(reader))) return false;
    const since = verified.get(name)?.since;
    return since === undefined ? plan(name) : reader.startTs >= since;
  }

  /** Runs a repair, which counts as a comparison if no older registry is seen meanwhile. */
  async function compare(name: ListName, repairAll: () => Promise<void>): Promise<void> {
    const usedMs = wanted.get(name);
    const isWatched = usedMs !== undefined && (await withSnapshot(store, look));
    const known = verified;
    await repairAll();
    if (!isWatched) return;
    await withSnapshot(store, async (reader) => {
      await look(reader);
      const since = known.get(name)?.since ?? reader.startTs;
      known.set(name, { since, endedMs: clock.monotonic() });
    });
    await setWanted(store, name, usedMs);
  }

  function repair(repository: RepositoryName, signal: AbortSignal): Promise<void> {
    return compare(repository, () =>
      repairRows(store, repository, () => clock.sleep(pauseMs, signal)),
    );
  }

  async function repairCharts(project: ProjectName, signal: AbortSignal): Promise<void> {
    await compare(project, () =>
      repairReferringCharts(store, project, () => clock.sleep(pauseMs, signal)),
    );
    if (!(await withSnapshot(store, (reader) => isComplete(reader, { project }))))
      await complete(project, signal);
  }

  /** Plans the comparisons that are missing or old. Returns the names that no list needs any more. */
  function planWanted(): ListName[] {
    const unused: ListName[] = [];
    for (const [name, usedMs] of wanted) {
      const endedMs = verified.get(name)?.endedMs ?? Number.NEGATIVE_INFINITY;
      if (clock.now() - usedMs > wantedMs) unused.push(name);
      else if (isSafe && clock.monotonic() - endedMs > compareEveryMs) plan(name);
    }
    return unused;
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
      if (order === "pull_time" && !(await isVerified(reader, repository))) return false;
      return (await isInStep(reader, repository, order)) || plan(repository);
    },
    async hasTags(reader, repository) {
      if ((await countArtifacts(reader, repository)) < artifactsMin) return false;
      if (!(await isVerified(reader, repository))) return false;
      const checks = [isInStep(reader, repository, "size"), areTagsInStep(reader, repository)];
      return !(await Promise.all(checks)).includes(false) || plan(repository);
    },
    async hasCharts(reader, project) {
      if (!(await isComplete(reader, { project }))) return plan(project);
      const referrers = await reader.scan(projectReferrersRange(project), {
        limit: 1,
        keysOnly: true,
      });
      return referrers.length === 0 || isVerified(reader, project);
    },
    distrust(repository) {
      verified.delete(repository);
      plan(repository);
    },
    async run(signal) {
      let buildMs = clock.monotonic() + restMs;
      let askedMs = clock.monotonic();
      let hasLoaded = false;
      const watching = everyTick(signal, async () => {
        if (wanted.size === 0 || (await withSnapshot(store, look))) return;
        // An older registry that was killed has left its record behind.
        if (clock.monotonic() - askedMs < restMs) return;
        askedMs = clock.monotonic();
        await flushPulls?.(askedMs);
      });
      const repairing = everyTick(signal, async () => {
        if (!hasLoaded) {
          const stored = await withSnapshot(store, (reader) => listWanted(reader, namesMax));
          for (const [name, usedMs] of stored) if (!wanted.has(name)) wanted.set(name, usedMs);
          hasLoaded = true;
        }
        const unused = planWanted();
        const isBuildDue = clock.monotonic() >= buildMs;
        if (!isBuildDue && dueRepositories.size + dueProjects.size + unused.length === 0) return;
        if (isBuildDue) buildMs = clock.monotonic() + restMs;
        if (await isReadOnly(store)) return;
        for (const name of unused) {
          wanted.delete(name);
          verified.delete(name);
          await setWanted(store, name, null);
        }
        await drain(dueRepositories, (repository) => repair(repository, signal));
        await drain(dueProjects, (project) => repairCharts(project, signal));
        if (!isBuildDue) return;
        await build(signal);
        buildMs = Number.POSITIVE_INFINITY;
      });
      await Promise.all([watching, repairing]);
    },
  };
}
