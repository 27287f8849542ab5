// Finishes the deletions of projects whose request has failed, or whose registry has stopped.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type Fail,
  type Loop,
  longRounds,
  loop,
  type ProjectName,
  withSnapshot,
} from "../../base/index.ts";
import { projectDeletions } from "../../content/index.ts";
import { finishProjectDeletion } from "./project-removal.store.ts";

const pollMs = 2_000;
/** The deletions that run together. Further ones wait until some of these have finished. */
const deletionsTogetherMax = 16;

export function createProjectDeletionLoop(env: Env, store: Store): Loop {
  let known: readonly ProjectName[] = [];

  async function finish(name: ProjectName, signal: AbortSignal): Promise<void> {
    const finished = await finishProjectDeletion({ env, store, name, signal });
    if (finished.ok) env.log.info("finished deleting a project", { project: name });
  }

  async function run(signal: AbortSignal, fail: Fail): Promise<void> {
    const listed = await withSnapshot(store, (reader) =>
      projectDeletions.scanIds(reader, projectDeletions.range(), { limit: deletionsTogetherMax }),
    );
    // A new deletion is left to its request for one round.
    const due = listed.filter((name) => known.includes(name));
    known = listed;
    await Promise.all(
      due.map((project) => finish(project, signal).catch((error) => fail(error, { project }))),
    );
  }

  return loop({ name: "project deletion", effects: "none", everyMs: pollMs, ...longRounds, run });
}
