// Deletes a cached delta once the supernode has lost one of its layers. A delta has the changed bytes of its
// target, so it must not outlive a layer that the co-located registry has purged.

import { type Env, errorMessage, type Timer } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { isDeltaId, isDeltaOf } from "../../wire/delta-id.ts";
import type { Swarms } from "../swarms/swarms.ts";

export interface DeltaCleanupDeps {
  readonly pieces: Pick<PieceStore, "find" | "list">;
  readonly swarms: Pick<Swarms, "get" | "close">;
}

const checkMs = 60_000;

export class DeltaCleanup {
  readonly #env: Env;
  readonly #deps: DeltaCleanupDeps;
  readonly #stopped: AbortSignal;
  /** A delta's ID has only the start of these digests. */
  readonly #layers = new Map<Digest, readonly Digest[]>();
  /** There is none while no delta is cached. */
  #timer: Timer | null = null;

  constructor(env: Env, deps: DeltaCleanupDeps, stopped: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#stopped = stopped;
    stopped.addEventListener("abort", () => this.#timer?.cancel());
    this.#plan();
  }

  /** Call it once the delta is in the cache. */
  watch(id: Digest, layers: readonly Digest[]): void {
    this.#layers.set(id, layers);
    this.#plan();
  }

  #plan(): void {
    if (this.#timer !== null || this.#stopped.aborted) return;
    if (!this.#deps.pieces.list().some(({ digest }) => isDeltaId(digest))) return;
    this.#timer = this.#env.clock.timer(checkMs, async () => {
      await this.#check().catch((error: unknown) =>
        this.#env.log.debug("cannot check the cached deltas", { error: errorMessage(error) }),
      );
      this.#timer = null;
      this.#plan();
    });
  }

  async #check(): Promise<void> {
    const { pieces, swarms } = this.#deps;
    const cached = new Set(pieces.list().map(({ digest }) => digest));
    for (const id of this.#layers.keys()) if (!cached.has(id)) this.#layers.delete(id);
    for (const id of cached.values().filter(isDeltaId)) {
      if (await this.#hasLayers(id, cached)) continue;
      const swarm = swarms.get(id);
      if (swarm !== undefined) swarms.close(swarm);
      const held = await pieces.find(id);
      held?.forget();
      held?.release();
    }
  }

  async #hasLayers(id: Digest, cached: ReadonlySet<Digest>): Promise<boolean> {
    const layers = this.#layers.get(id);
    // No agent has asked for it since the start.
    if (layers === undefined) return [...cached].filter((each) => isDeltaOf(id, each)).length >= 2;
    // The co-located registry's files are not listed. Opening a listed layer would delay its eviction.
    for (const layer of layers.filter((each) => !cached.has(each))) {
      const held = await this.#deps.pieces.find(layer);
      if (held === null) return false;
      held.release();
    }
    return true;
  }
}
