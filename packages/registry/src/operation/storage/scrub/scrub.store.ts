// The record of the scrub. It describes one blob store, so its key is among those that backups leave out.

import { assert, type Env, IoError, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type BlobStore,
  firstEpoch,
  json,
  parseScrubInterval,
  parseScrubRate,
  readConfiguration,
  readEpoch,
  runTransaction,
  single,
  table,
  withSnapshot,
} from "../../../base/index.ts";
import type { ScrubState, Situation } from "./scrub.core.ts";
import { initialState, newPass } from "./scrub.core.ts";

export const scrubState = table({
  prefix: ["backup", 64],
  key: single,
  value: json<ScrubState>(),
  name: "the progress of the scrub",
  ifDamaged: "absent",
  repair: "delete",
});

export interface ScrubRecordDeps {
  readonly env: Env;
  readonly store: Store;
  readonly blobs: Pick<BlobStore, "isRemote">;
}

export function readScrub(deps: ScrubRecordDeps): Promise<Situation> {
  return withSnapshot(deps.store, (reader) => read(deps, reader));
}

/** Stores what `change` returns, unless that is null. */
export async function changeScrub(
  deps: ScrubRecordDeps,
  change: (found: Situation) => ScrubState | null,
): Promise<Situation | null> {
  const changed = await runTransaction<Situation | null, never>(deps.store, async (transaction) => {
    const found = await read(deps, transaction);
    const state = change(found);
    if (state !== null) scrubState.put(transaction, null, state);
    return ok(state && { ...found, state });
  });
  if (changed.ok) return changed.value;
  throw new IoError("unavailable", `cannot save the state of the scrub: ${changed.error.code}`);
}

/** Starts a regular pass, unless one is running. */
export async function requestScrub(deps: ScrubRecordDeps): Promise<void> {
  await changeScrub(deps, ({ state, settings, nowMs }) =>
    state.regular ? null : { ...state, regular: newPass("request", settings.depth, nowMs) },
  );
}

async function read({ env, blobs }: ScrubRecordDeps, reader: Reader): Promise<Situation> {
  const [state, epoch, { scrub_interval, scrub_rate, scrub_depth }] = await Promise.all([
    scrubState.get(reader, null),
    readEpoch(reader),
    readConfiguration(reader),
  ]);
  const intervalMs = parseScrubInterval(scrub_interval);
  const bytesPerSecond = parseScrubRate(scrub_rate);
  assert(intervalMs !== null && bytesPerSecond !== null, "settings are checked when they are set");
  const isFull = scrub_depth === "auto" ? blobs.isRemote !== true : scrub_depth === "full";
  const nowMs = env.clock.now();
  return {
    state: state ?? initialState(firstEpoch.id, nowMs),
    settings: { intervalMs, bytesPerSecond, depth: isFull ? "full" : "size" },
    epoch: epoch.id,
    nowMs,
  };
}
