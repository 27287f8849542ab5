// Decides whether a list may use the list index, and repairs the index in the background where it may not.
//
// Counts in the list's own snapshot show whether rows are missing, as after the repair of a damaged record.

import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Snapshot, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { isReadOnly, type Loop, loop, type ProjectName } from "../../../base/index.ts";
import type { Order } from "../../manifests/list-rows.ts";
import { countArtifacts } from "../../manifests/push-times.ts";
import {
  areTagsInStep,
  isComplete,
  isInStep,
  repairPauseMs,
  repairRepositories,
  repairRows,
} from "./repair.store.ts";

export interface ListIndex {
  /** Returns true if the rows of the order are exact in this snapshot. Otherwise it plans their repair. */
  hasOrder(reader: Snapshot, repository: RepositoryName, order: Order): Promise<boolean>;
  /** Like `hasOrder`, for the rows of tags and of untagged artifacts. */
  hasTags(reader: Snapshot, repository: RepositoryName): Promise<boolean>;
  /** Returns true if each chart of the project has its row. Otherwise it plans their repair. */
  hasCharts(reader: Snapshot, project: ProjectName): Promise<boolean>;
  /** Reports a row that differs from its artifact. */
  distrust(repository: RepositoryName): void;
  readonly loops: readonly Loop[];
}

type ListName = RepositoryName | ProjectName;

const tickMs = 2_000;
/** A repair is repeated no sooner. */
const restMs = 60_000;
/** A request for a further repair is dropped, and repeated by a later list. */
const namesMax = 10_000;

export interface ListIndexDeps {
  readonly store: Store;
}

export interface ListIndexOptions {
  /** A repository with fewer artifacts is scanned, which takes fewer requests. */
  readonly artifactsMin?: number;
}

const isRepository = (name: ListName): name is RepositoryName => name.includes("/");

export function createListIndex(
  { clock }: Env,
  { store }: ListIndexDeps,
  { artifactsMin = 100 }: ListIndexOptions = {},
): ListIndex {
  const due = new Set<ListName>();
  /** The counts may be right for these, so their lists scan until the repair has ended. */
  const distrusted = new Set<ListName>();
  const repairedMs = new BoundedCache<string, number>({ max: namesMax });

  function plan(name: ListName): false {
    if (due.size < namesMax) due.add(name);
    return false;
  }

  async function isWorthwhile(reader: Snapshot, repository: RepositoryName): Promise<boolean> {
    if (distrusted.has(repository)) return plan(repository);
    return (await countArtifacts(reader, repository)) >= artifactsMin;
  }

  async function repairDue(signal: AbortSignal): Promise<void> {
    if (due.size === 0 || (await isReadOnly(store))) return;
    const pause = () => clock.sleep(repairPauseMs, signal);
    for (const name of [...due]) {
      if (clock.monotonic() - (repairedMs.get(name) ?? Number.NEGATIVE_INFINITY) < restMs) continue;
      try {
        if (isRepository(name)) await repairRows(store, name, pause);
        else await repairRepositories(store, name, pause);
        distrusted.delete(name);
      } finally {
        repairedMs.set(name, clock.monotonic());
        due.delete(name);
      }
    }
  }

  return {
    async hasOrder(reader, repository, order) {
      if (!(await isWorthwhile(reader, repository))) return false;
      return (await isInStep(reader, repository, order)) || plan(repository);
    },
    async hasTags(reader, repository) {
      if (!(await isWorthwhile(reader, repository))) return false;
      const checks = [isInStep(reader, repository, "size"), areTagsInStep(reader, repository)];
      return !(await Promise.all(checks)).includes(false) || plan(repository);
    },
    hasCharts: async (reader, project) => (await isComplete(reader, { project })) || plan(project),
    distrust(repository) {
      if (distrusted.size < namesMax) distrusted.add(repository);
      plan(repository);
    },
    loops: [
      loop({
        name: "repair of the list index",
        effects: "none",
        everyMs: tickMs,
        // A list that cannot use the index scans instead, so a failure needs no warning.
        isQuiet: true,
        // The repair of a project reads all of its artifacts.
        roundMsMax: 24 * 3_600_000,
        run: repairDue,
      }),
    ],
  };
}
