// Keeps /v2/ requests away from images that lost commits had purged, until they are purged again. A push
// waits too: it would change nothing in a store that has the image, and the purge would then undo it.
//
// Hot path. A new epoch replaces the gate, so once it has found no purges left, it never reads again.

import type { Env } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { readEpoch } from "../../meta/epoch.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { hasRows } from "../../meta/table-scans.ts";
import { hasPurgesLeft } from "./progress.store.ts";
import { comparisons, lostPurges } from "./tables.store.ts";

export interface PurgeGate {
  /** Returns null if no request has to wait. Otherwise it waits, and returns false if that was too long. */
  pass(repository: RepositoryName): null | Promise<boolean>;
}

const pollMs = 250;
const waitMsMax = 10_000;

type Closed = "never" | "not-now" | "all" | "listed";

export function createPurgeGate({ clock }: Env, store: Store): PurgeGate {
  let isOpen = false;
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

  async function wait(repository: RepositoryName): Promise<boolean> {
    const untilMs = clock.monotonic() + waitMsMax;
    while (await mustWait(repository)) {
      if (clock.monotonic() >= untilMs) return false;
      await clock.sleep(pollMs);
    }
    return true;
  }

  return { pass: (repository) => (isOpen ? null : wait(repository)) };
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
