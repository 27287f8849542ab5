// Joins the small files that imports leave. A Raft entry carries a few MiB, and RocksDB never joins a
// file that overlaps no other, so a terabyte would otherwise stay in hundreds of thousands of files.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { sleepUnlessAborted, unlessAborted } from "@sampan/env/async";
import type { EngineBounds, Family } from "../engine.ts";
import type { Database } from "../space-reclaimer.ts";

export interface JoinDeps {
  readonly database: Pick<Database, "approximateSize" | "compact"> & {
    findSmallFiles(family: Family): Promise<readonly EngineBounds[]>;
  };
  /** False while the disk is full, or after a failed write. */
  readonly mayCompact: () => boolean;
  /** Returns the number of ingestions since the engine was opened. */
  readonly ingestions: () => number;
  /** The most that one compaction may rewrite. */
  readonly pieceBytes: number;
  readonly intervalMs?: number | undefined;
}

const intervalMsDefault = 30_000;
/** While files keep arriving, a round waits for this many intervals, so that it finds full runs. */
const postponedMax = 10;

/** Runs until the signal is aborted. Its first round finds the files from before a restart. */
export async function joinSmallFiles(env: Env, deps: JoinDeps, signal: AbortSignal): Promise<void> {
  const { ingestions, intervalMs = intervalMsDefault } = deps;
  let joined = -1;
  let seen = 0;
  let postponed = 0;
  while (await sleepUnlessAborted(env.clock, intervalMs, signal)) {
    const isBusy = ingestions() !== seen;
    seen = ingestions();
    if (seen === joined || !deps.mayCompact()) continue;
    postponed += 1;
    if (isBusy && postponed < postponedMax) continue;
    postponed = 0;
    try {
      if (await unlessAborted(joinAll(env, deps, signal), signal)) joined = seen;
    } catch (error) {
      if (error === signal.reason) return;
      if (!(error instanceof IoError)) throw error;
      if (error.code === "closed") return;
      env.log.warn("cannot join small files", { error: errorMessage(error) });
    }
  }
}

/** Returns false if it had to stop early. It pauses for half of the time. */
async function joinAll({ clock }: Env, deps: JoinDeps, signal: AbortSignal): Promise<boolean> {
  const { database, mayCompact, pieceBytes } = deps;
  for (const family of ["default", "write"] as const) {
    for (const run of await database.findSmallFiles(family)) {
      // Small files of an upper level can lie far apart, above much other data.
      if ((await database.approximateSize(family, run)) > pieceBytes) continue;
      if (!mayCompact()) return false;
      const began = clock.monotonic();
      await database.compact(family, run, { rewrite: true });
      if (!(await sleepUnlessAborted(clock, clock.monotonic() - began, signal))) return false;
    }
  }
  return true;
}
