// Finishes the deletions of projects whose request has failed, or whose registry has stopped.

import { type Env, errorMessage } from "@sampan/env";
import { onTicks, runPeriodically } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { isStoreFailure } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { listProjectDeletions } from "./project-deletions.store.ts";
import { finishProjectDeletion } from "./project-removal.store.ts";

const pollMs = 2_000;
/** The deletions that run together. Further ones wait until some of these have finished. */
const deletionsTogetherMax = 16;

export function createProjectDeletionLoop(env: Env, store: Store) {
  let known: readonly ProjectName[] = [];

  async function finish(name: ProjectName, signal: AbortSignal): Promise<void> {
    try {
      const finished = await finishProjectDeletion({ env, store, name, signal });
      if (finished.ok) env.log.info("finished deleting a project", { project: name });
    } catch (error) {
      if (signal.aborted) return;
      if (!isStoreFailure(error)) throw error;
      const message = `cannot finish deleting a project: ${errorMessage(error)}; retrying`;
      env.log.warn(message, { project: name });
    }
  }

  async function round(signal: AbortSignal): Promise<void> {
    const listed = await withSnapshot(store, (reader) =>
      listProjectDeletions(reader, deletionsTogetherMax),
    ).catch((error: unknown) => {
      if (!isStoreFailure(error)) throw error;
      env.log.debug("cannot list the unfinished deletions of projects", { error });
      return [];
    });
    // A new deletion is left to its request for one round.
    const due = listed.filter((name) => known.includes(name));
    known = listed;
    await Promise.all(due.map((name) => finish(name, signal)));
  }

  return {
    run: (signal: AbortSignal) =>
      runPeriodically(onTicks(env.clock), { intervalMs: pollMs, run: () => round(signal) }, signal),
  };
}
