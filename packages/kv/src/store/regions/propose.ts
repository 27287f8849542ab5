// The only way in which a command changes a region's data.

import { IoError } from "@sampan/env";
import type { RegionId } from "../../core/index.ts";
import type { WriteBatch } from "../../engine/engine.ts";
import type { Context } from "../../proto/kvrpcpb.ts";
import type { Applier } from "../apply.ts";
import type { Replicas } from "../replicas/replicas.ts";

type RegionContext = Pick<Context, "regionId">;

export class Proposer {
  readonly #applier: Applier;
  readonly #replicas: Replicas | null;

  /** `replicas` is null in a standalone store. */
  constructor(applier: Applier, replicas: Replicas | null) {
    this.#applier = applier;
    this.#replicas = replicas;
  }

  /**
   * Proposes a batch to the region's Raft group, or writes it if the store is standalone. Resolves
   * once the batch is durable and local reads see it. Fails like `Replicas.write`.
   *
   * The caller must have checked, in the same tick, that the region contains all the keys. The batch
   * is copied during the call.
   */
  propose(context: RegionContext | null, batch: WriteBatch): Promise<void> {
    if (this.#replicas === null) return this.#applier.write(batch, { sync: true });
    const region = this.#replicas.held.byId(regionIdOf(context));
    if (region !== null) return this.#replicas.write(region, batch);
    return Promise.reject(new IoError("not-leader", "the region is no longer on this store"));
  }
}

/** Returns the ID of the region that a request addresses. */
export function regionIdOf(context: RegionContext | null): RegionId {
  return Number(context?.regionId ?? 0n);
}
