// Stops a store that starts from an old copy of its disk from joining Raft, because it has
// forgotten votes and log entries.
//
// A counter in the log engine (raft CF, key 01 67, u64) is incremented at each start, and
// periodically while the logs are written. Each value is synced before it is reported to PD, so a
// crash never leaves the disk's value below PD's.

import { type Env, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { StoreId } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { withWrites } from "../../engine/with-writes.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { diskProbe } from "../../multiraft/group-engines.ts";
import { isMarkedStale } from "../../multiraft/stale-log.ts";
import type { ClusterPlacement } from "../placement.ts";
import type { Replicas } from "./replicas.ts";

export interface GenerationDeps {
  readonly logs: Engine;
  readonly placement: Pick<ClusterPlacement, "raiseGeneration">;
  readonly storeId: StoreId;
}

export interface DiskGeneration {
  /**
   * The engine that the Raft groups must write to. It tracks writes, so an idle store's counter
   * does not rise.
   */
  readonly logs: Engine;
  /**
   * Runs until the signal is aborted. Fails with `stale-disk` if a leader shows a log to be stale.
   */
  run(replicas: Pick<Replicas, "isStale">, signal: AbortSignal): Promise<void>;
}

const generationKey = Buffer.of(0x01, 0x67);
const raiseMs = 2_000;
const lacksEntries = "a Raft log lacks entries that it had acknowledged";

/**
 * Must be called before any Raft group is opened. Fails with an `IoError`, such as `stale-disk`.
 */
export async function openGeneration(env: Env, deps: GenerationDeps): Promise<DiskGeneration> {
  const { logs, storeId } = deps;
  // Check before incrementing, or an old disk would catch up through repeated restarts.
  let generation = (await checkedGeneration(deps)) + 1n;
  await publish(deps, generation);
  let isDue = false;
  return {
    logs: withWrites(logs, (batch, options) => {
      isDue ||= batch !== diskProbe;
      return logs.write(batch, options);
    }),
    async run(replicas, signal) {
      while (await sleepUnlessAborted(env.clock, raiseMs, signal)) {
        if (replicas.isStale) throw staleDisk(storeId, lacksEntries);
        if (!isDue) continue;
        isDue = false;
        generation += 1n;
        await publish(deps, generation).catch((error: unknown) => {
          if (!(error instanceof IoError)) throw error;
          isDue = true;
        });
      }
    },
  };
}

async function checkedGeneration({ logs, placement, storeId }: GenerationDeps): Promise<bigint> {
  if (await isMarkedStale(logs)) throw staleDisk(storeId, lacksEntries);
  const own = (await logs.get("raft", generationKey, null))?.readBigUInt64BE() ?? 0n;
  // Only query PD, by passing 0: a value read after the process was killed may not be synced yet.
  const known = await placement.raiseGeneration(storeId, 0n);
  if (own >= known) return own;
  throw staleDisk(storeId, `disk generation ${own}, but the placement driver has seen ${known}`);
}

async function publish({ logs, placement, storeId }: GenerationDeps, generation: bigint) {
  const value = Buffer.alloc(8);
  value.writeBigUInt64BE(generation);
  const batch = createWriteBatch();
  batch.put("raft", generationKey, value);
  await logs.write(batch, { sync: true });
  await placement.raiseGeneration(storeId, generation);
}

function staleDisk(id: StoreId, evidence: string): IoError {
  const cause = `the data directory of store ${id} is an old copy, or has lost synced writes`;
  const way = `remove the store (sampan kv cluster remove ${id}), and start it with an empty directory`;
  return new IoError("stale-disk", `${cause} (${evidence}), so it could vote twice: ${way}`);
}
