// Divides the deletion of a repository between its request and a loop that every registry runs. The
// loop pauses in read-only mode.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type CommitFailure,
  type Fail,
  isReadOnly,
  type Loop,
  longRounds,
  loop,
} from "../../base/index.ts";
import { condemnRepository, type RepositoryDeletionFailure } from "./repository-deletion.store.ts";
import {
  advanceDeletion,
  deletionNoticeMs,
  listDeletions,
  type RepositoryDeletion,
} from "./repository-removal.ts";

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

export function createDeletionLoop(env: Env, store: Store): Loop {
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
    return !(await isReadOnly(store)) && (await advanceDeletion(store, repository)).ok;
  }

  async function run(signal: AbortSignal, fail: Fail): Promise<void> {
    const failed = new Set<string>();
    while (!signal.aborted) {
      const listed = await listDeletions(store, null, deletionsTogetherMax);
      logChanges(listed);
      const due = listed.filter((repository) => !failed.has(repository));
      if (due.length === 0) return;
      for (const repository of due) {
        if (signal.aborted) return;
        const hasAdvanced = await advance(repository).catch((error) => fail(error, { repository }));
        if (hasAdvanced !== true) failed.add(repository);
      }
    }
  }

  return loop({
    name: "repository deletion",
    effects: "none",
    everyMs: pollMs,
    ...longRounds,
    run,
  });
}
