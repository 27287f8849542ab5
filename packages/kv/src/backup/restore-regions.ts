// Splits the target of a restore into its final regions, and spreads them while they are still empty.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { RegionClient } from "../client/region-client.ts";
import { Backoffer } from "../client/routing/backoffer.ts";
import { statusOf, unimplemented } from "../client/transport.ts";
import { type KeyMode, restoreSource } from "../core/index.ts";
import { OperatorStatus } from "../proto/pdpb.ts";
import { type ClusterAccess, scopeOf } from "./cluster-access.ts";

const splitKeysPerCall = 16;
/** PD's schedulers may be paused, so the restore waits only this long. PD then goes on beside it. */
const scatterMsPerRegion = 1_000;
const scatterMsMax = 5 * 60_000;
const pollMs = 200;

export interface RegionWork {
  readonly mode: KeyMode;
  /** They must ascend. */
  readonly keys: readonly Uint8Array[];
  readonly stores: number;
  onProgress(phase: "splitting" | "scattering", done: number): void;
}

export async function prepareRegions(
  env: Env,
  access: ClusterAccess,
  work: RegionWork,
  signal: AbortSignal,
): Promise<void> {
  const { keys, mode } = work;
  const { retryTimeoutMs } = access;
  const regions = new RegionClient(env, scopeOf(access, mode), { face: mode, retryTimeoutMs });
  for (let done = 0; done < keys.length; done += splitKeysPerCall) {
    signal.throwIfAborted();
    work.onProgress("splitting", done);
    await regions.split(keys.slice(done, done + splitKeysPerCall));
  }
  if (keys.length === 0 || work.stores < 2) return;
  const ids = (await regions.list({ start: scopeOf(access, mode).space.all.start })).map(
    ({ id }) => id,
  );
  const onWait = () => work.onProgress("scattering", 0);
  await scatter(env, access, { ids, onWait }, signal).catch((error: unknown) => {
    if (!(error instanceof IoError) && statusOf(error) !== unimplemented) throw error;
    env.log.warn("cannot scatter the regions, so the restore may be slower", {
      error: errorMessage(error),
    });
  });
}

async function scatter(
  env: Env,
  { placement, retryTimeoutMs: forMs }: ClusterAccess,
  { ids, onWait }: { readonly ids: readonly bigint[]; onWait(): void },
  outer: AbortSignal,
): Promise<void> {
  const { clock } = env;
  const untilMs = clock.monotonic() + Math.min(ids.length * scatterMsPerRegion, scatterMsMax);
  for (let isAccepted = false; clock.monotonic() < untilMs; await clock.sleep(pollMs, outer)) {
    onWait();
    const backoffer = new Backoffer(env, { forMs, signal: outer });
    if (isAccepted) {
      // The regions of a group finish together.
      const { status } = await placement.ask(backoffer, ({ pd, header }, signal) =>
        pd.GetOperator({ header, regionId: ids[0] ?? 0n }, { signal }),
      );
      if (status !== OperatorStatus.running) return;
      continue;
    }
    // PD refuses a region until its first heartbeat.
    const { failedRegionsId } = await placement.ask(backoffer, ({ pd, header }, signal) =>
      pd.ScatterRegion({ header, group: restoreSource, regionsId: ids }, { signal }),
    );
    isAccepted = failedRegionsId.length === 0;
  }
}
