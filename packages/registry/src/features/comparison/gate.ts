// Keeps /v2/ requests away from images that lost commits had purged, until they are purged again. No other
// request may fail for that, because the journal may be huge or unreadable. So requests wait only in the
// first seconds, which is usually enough, and after that only the listed manifests are hidden.
//
// Hot path. A new epoch replaces the gate, so once it has found no purges left, it never reads again.

import type { Env } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { ManifestStat } from "../../content/manifests/manifests.ts";
import { readEpoch } from "../../meta/epoch.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { hasRows } from "../../meta/table-scans.ts";
import { hasPurgesLeft } from "./progress.store.ts";
import { comparisons, lostPurges } from "./tables.store.ts";

export interface PurgeGate {
  /** Returns null if no request has to wait. */
  pass(repository: RepositoryName): null | Promise<void>;
  /** Returns true if the manifest, or the original of this eStargz copy, is about to be purged again. */
  hides(reader: Reader, repository: RepositoryName, manifest: Shown): false | Promise<boolean>;
}

type Shown = Pick<ManifestStat, "digest" | "origin">;

const pollMs = 250;
/** It counts from the first request that waits, and is the same for all later ones. */
const waitMsMax = 5_000;

type Closed = "never" | "not-now" | "all" | "listed";

export function createPurgeGate({ clock }: Env, store: Store): PurgeGate {
  let isOpen = false;
  let untilMs = Number.POSITIVE_INFINITY;
  /** Concurrent requests share one read. */
  let reading: Promise<Closed> | null = null;

  async function mustWait(repository: RepositoryName): Promise<boolean> {
    reading ??= withSnapshot(store, readClosed).finally(() => {
      reading = null;
    });
    const closed = await reading;
    isOpen ||= closed === "never";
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

  async function hides(reader: Reader, repository: RepositoryName, { digest, origin }: Shown) {
    const digests = origin?.isPushed === false ? [digest, origin.original] : [digest];
    const [comparison, rows] = await Promise.all([
      comparisons.get(reader, null),
      reader.getMany(digests.map((each) => lostPurges.key({ repository, digest: each }))),
    ]);
    // An unfinished list still has the manifests that were pushed again.
    return comparison?.phase === "purging" && rows.some((row) => row !== null);
  }

  return {
    pass: (repository) => (isOpen ? null : wait(repository)),
    hides: (...what) => !isOpen && hides(...what),
  };
}

/** A failover that is not known to have lost a change must not depend on the journal's files. */
async function readClosed(reader: Reader): Promise<Closed> {
  const [comparison, { loss, settledMs }] = await Promise.all([
    comparisons.get(reader, null),
    readEpoch(reader),
  ]);
  if (!hasPurgesLeft(comparison)) return "never";
  if (comparison.phase === "purging") return "listed";
  return loss !== null || settledMs !== undefined ? "all" : "not-now";
}
