// The only way in which a command changes a region's data.

import type { RegionId } from "../../core/index.ts";
import type { WriteBatch } from "../../engine/engine.ts";
import type { Context } from "../../proto/kvrpcpb.ts";

/**
 * Proposes a batch to the region's Raft group, or writes it if the store is standalone. Resolves
 * once the batch is durable and local reads see it. Fails like `Replicas.write`.
 *
 * The caller must have checked, in the same tick, that the region contains all the keys. The batch
 * is copied during the call.
 */
export type Propose = (region: RegionId, batch: WriteBatch) => Promise<void>;

/** Returns the ID of the region that a request addresses. */
export function regionIdOf(context: Context | null): RegionId {
  return Number(context?.regionId ?? 0n);
}
