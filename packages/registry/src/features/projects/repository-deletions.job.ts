// Divides the deletion of a repository between its request and a loop that every registry runs. The
// loop pauses in read-only mode.

import { type Env, errorMessage, ok, type Result } from "@sampan/env";
import { onTicks, runPeriodically } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  advanceDeletion,
  deletionNoticeMs,
  listDeletions,
  type RepositoryDeletion,
} from "../../content/repositories/repository-removal.ts";
import { type CommitFailure, isStoreFailure } from "../../meta/outcome.ts";
import { isReadOnly } from "../configuration/configuration.store.ts";
import { condemnRepository, type RepositoryDeletionFailure } from "./repository-deletion.store.ts";

/** A request always does this many steps, so a small repository is emptied even under load. */
const requestStepsMin = 4;
const pollMs = 1_000;
/** The deletions that take turns. Further ones wait until some of these have finished. */
const deletionsTogetherMax = 64;

/** Resolves when no registry serves the repository any more. The loop removes what is left. */
export async function startRepositoryDeletion(
  { clock }: Env,
  store: Store,
  what: RepositoryDeletion,
): Promise<Result<null, RepositoryDeletionFailure | CommitFailure>> {
  const condemned = await condemnRepository(store, what);
  if (!condemned.ok) return condemned;
  const noticedMs = clock.monotonic() + deletionNoticeMs;
  for (let steps = 0; steps < requestStepsMin || clock.monotonic() < noticedMs; steps += 1) {
    const step = await advanceDeletion(store, what.repository);
    if (step.ok && step.value === "done") break;
  }
  return ok(null);
}

export function createDeletionLoop(env: Env, store: Store) {
  let known: readonly RepositoryName[] = [];

  /** A request or another registry may do the last step, so only the list shows every end. */
  function logChanges(listed: readonly RepositoryName[]): void {
    for (const repository of listed.filter((name) => !known.includes(name))) {
      env.log.info("removing the artifacts of a deleted repository", { repository });
    }
    // A full list may omit unfinished deletions.
    const isComplete = listed.length < deletionsTogetherMax;
    for (const repository of known.filter((name) => isComplete && !listed.includes(name))) {
      env.log.info("removed the artifacts of a deleted repository", { repository });
    }
    known = listed;
  }

  /** Returns false if the deletion has to wait for the next round. */
  async function advance(repository: RepositoryName): Promise<boolean> {
    try {
      if (await isReadOnly(store)) return false;
      return (await advanceDeletion(store, repository)).ok;
    } catch (error) {
      if (!isStoreFailure(error)) throw error;
      const message = `cannot finish deleting a repository: ${errorMessage(error)}; retrying`;
      env.log.warn(message, { repository });
      return false;
    }
  }

  async function drain(signal: AbortSignal): Promise<void> {
    const failed = new Set<string>();
    while (!signal.aborted) {
      const listed = await listDeletions(store, null, deletionsTogetherMax).catch((error) => {
        if (!isStoreFailure(error)) throw error;
        env.log.debug("cannot list the unfinished deletions of repositories", { error });
        return null;
      });
      if (listed === null) return;
      logChanges(listed);
      const due = listed.filter((repository) => !failed.has(repository));
      if (due.length === 0) return;
      for (const repository of due) {
        if (!signal.aborted && !(await advance(repository))) failed.add(repository);
      }
    }
  }

  return {
    run: (signal: AbortSignal) =>
      runPeriodically(onTicks(env.clock), { intervalMs: pollMs, run: () => drain(signal) }, signal),
  };
}
