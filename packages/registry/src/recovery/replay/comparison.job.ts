// Replays the journal on one registry at a time, and then tries to end the hold. The loop ends when nothing
// is left to do, because a new epoch starts another, also in the registry that finds a loss.

import type { Env } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  epochsOf,
  type Loop,
  longRounds,
  loop,
  type Next,
  readConfiguration,
  readEpoch,
  withSnapshot,
} from "../../base/index.ts";
import { comparisons, hasPurgesLeft } from "../../content/index.ts";
import type { OnRepeated } from "./deletions.ts";
import { endHarmlessLoss } from "./harmless-loss.ts";
import type { ComparisonDeps } from "./lost-rows.ts";
import { beginComparison } from "./progress.store.ts";
import { replay } from "./replay.ts";
import { comparisonLease } from "./tables.store.ts";

/** Other registries have this long to add their evidence to a loss. */
const evidenceWaitMs = 10_000;
/** Users may push or delete again what was lost. A rebuild is followed by a start, which compares too. */
const againMs = 3_600_000;
const readOnlyMs = 10_000;
const never: Next = { waitMs: Number.POSITIVE_INFINITY };

/** Adds its step to the store's epochs, and returns the loop. */
export function createComparison(env: Env, deps: ComparisonDeps): Loop {
  const { store } = deps;
  epochsOf(store).onBegin(beginComparison);
  const evidenceDueMs = env.clock.monotonic() + evidenceWaitMs;
  let loggedReason: string | null = null;

  async function prepare(): Promise<"take" | Next> {
    const { epoch, comparison, isReadOnly } = await withSnapshot(store, readState);
    // The listed manifests are hidden meanwhile.
    if (comparison?.phase === "purging" && isReadOnly) return { waitMs: readOnlyMs };
    if (hasPurgesLeft(comparison)) return "take";
    if (comparison?.phase !== "comparing" || epoch.loss === null) return never;
    const waitMs = evidenceDueMs - env.clock.monotonic();
    return waitMs > 0 ? { waitMs } : "take";
  }

  const onRepeated: OnRepeated = (outcome, change) => {
    if (outcome !== "restricted") return;
    env.log.warn("closed a project again, because the metadata store had lost that", { change });
  };

  async function run(signal: AbortSignal): Promise<Next> {
    const { epoch, comparison } = await withSnapshot(store, readState);
    if (hasPurgesLeft(comparison)) {
      await replay(env, deps, { signal, onRepeated });
      return {};
    }
    if (comparison?.phase !== "comparing" || env.clock.monotonic() < evidenceDueMs) return {};
    const reason = await endHarmlessLoss(env, deps, { epoch, comparison }, signal);
    if (reason === null) return never;
    if (reason !== loggedReason) env.log.warn("the lost commits need an administrator", { reason });
    loggedReason = reason;
    return { waitMs: againMs };
  }

  return loop({
    name: "replay of the journal",
    // It only repeats users' own decisions, and it is what ends the hold.
    effects: "none",
    everyMs: 1_000,
    ...longRounds,
    lease: { store, of: comparisonLease, prepare },
    run,
  });
}

async function readState(reader: Reader) {
  const [epoch, comparison] = await Promise.all([readEpoch(reader), comparisons.get(reader, null)]);
  const isReadOnly = comparison?.phase === "purging" && (await readConfiguration(reader)).read_only;
  return { epoch, comparison, isReadOnly };
}
