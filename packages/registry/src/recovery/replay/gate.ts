// Keeps /v2/ requests away from images that lost commits had purged, until they are purged again. Requests
// wait only in the first seconds, which is usually enough. After that, an older manifest is refused until the
// listing of the purges has passed it. If the journal cannot be read, only an administrator can end that.
// Once the list is complete, only its manifests are hidden. The same refusal applies while this process
// cannot read the counter files, and so does not know whether commits are lost.
//
// Hot path. A new epoch replaces the gate, so once it has found no purges left, it reads nothing.

import type { Env } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { type Epochs, epochsOf, hasRows, readEpoch, withSnapshot } from "../../base/index.ts";
import {
  comparisons,
  type Hidden,
  hasPurgesLeft,
  lostPurges,
  type PurgeGate,
  type Shown,
} from "../../content/index.ts";
import { keyOf } from "../journal/entries.core.ts";
import { awaitsCheck, refusesPulls } from "./progress.store.ts";

const pollMs = 250;
/** It counts from the first request that waits, and is the same for all later ones. */
const waitMsMax = 5_000;

type Closed = "never" | "not-now" | "all" | "listed";

export function createPurgeGate({ clock }: Env, store: Store): PurgeGate {
  const epochs = epochsOf(store);
  let isDone = false;
  const isOpen = () => isDone && epochs.uncheckedMs() === null;
  let untilMs = Number.POSITIVE_INFINITY;
  /** Concurrent requests share one read. */
  let reading: Promise<Closed> | null = null;

  async function mustWait(repository: RepositoryName): Promise<boolean> {
    reading ??= withSnapshot(store, (it) => readClosed(it, epochs)).finally(() => {
      reading = null;
    });
    const closed = await reading;
    isDone = closed === "never";
    if (closed !== "listed") return closed === "all";
    return withSnapshot(store, (reader) => hasRows(reader, lostPurges.range({ repository })));
  }

  async function wait(repository: RepositoryName): Promise<void> {
    while (await mustWait(repository)) {
      untilMs = Math.min(untilMs, clock.monotonic() + waitMsMax);
      if (clock.monotonic() >= untilMs) return;
      await clock.sleep(pollMs);
    }
  }

  async function hides(reader: Reader, repository: RepositoryName, shown: Shown): Promise<Hidden> {
    const { digest, origin, pushedMs = 0 } = shown;
    const digests = origin?.isPushed === false ? [digest, origin.original] : [digest];
    const uncheckedMs = epochs.uncheckedMs();
    const [comparison, epoch, rows] = await Promise.all([
      comparisons.get(reader, null),
      readEpoch(reader),
      lostPurges.hasMany(
        reader,
        digests.map((each) => ({ repository, digest: each })),
      ),
    ]);
    // An eStargz copy can be newer than the loss although its original is not.
    const predates = (lossMs: number | null = null) =>
      lossMs === null || digests.length > 1 || pushedMs <= lossMs;
    if (awaitsCheck(uncheckedMs, epoch) && predates(uncheckedMs)) return "undecided";
    const isListed = rows.includes(true);
    if (comparison?.phase !== "finding") return comparison?.phase === "purging" && isListed;
    // An unfinished list still has the manifests that were pushed again.
    if (isListed) return "undecided";
    const { after, beganMs } = comparison;
    if (digests.every((each) => keyOf({ type: "manifest", repository, digest: each }) <= after))
      return false;
    return predates(beganMs) && refusesPulls(comparison, epoch) && "undecided";
  }

  return {
    pass: (repository) => (isOpen() ? null : wait(repository)),
    hides: (...what) => !isOpen() && hides(...what),
  };
}

async function readClosed(reader: Reader, epochs: Epochs): Promise<Closed> {
  const [comparison, epoch] = await Promise.all([comparisons.get(reader, null), readEpoch(reader)]);
  if (awaitsCheck(epochs.uncheckedMs(), epoch)) return "all";
  if (!hasPurgesLeft(comparison)) return "never";
  if (comparison.phase === "purging") return "listed";
  return refusesPulls(comparison, epoch) ? "all" : "not-now";
}
