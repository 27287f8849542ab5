// Makes each delta once, from two layers whose swarms are open, and stores it in the piece cache.

import type { Scratch } from "@sampan/delta";
import { deltaBytesMax, resemblance, sampleBytes } from "@sampan/delta/choice";
import { type Env, errorCode, errorMessage, IoError, withAnySignal } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { type Digest, resemblanceMin } from "@sampan/oci/model";
import type { Membership } from "../../exchange/exchange.ts";
import type { HeldBlob, PieceStore } from "../../pieces/piece-store.ts";
import { contentOf, type LoadCodec, storeWhole } from "../../pieces/whole-blobs.ts";
import type { Source } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import { readSwarm } from "../files/segment-reads.ts";
import type { Swarms } from "../swarms/swarms.ts";
import { DeltaCleanup } from "./delta-cleanup.ts";

export interface DeltaMakerDeps {
  readonly loadCodec: LoadCodec;
  /**
   * Reads a delta of the co-located registry, which makes each only once for all of its clients. Those of
   * other registries are not shared, because no digest verifies a delta.
   */
  readonly readOwnDelta?: Source["readDelta"];
  readonly pieces: Pick<PieceStore, "find" | "list">;
  readonly swarms: Pick<Swarms, "get" | "close" | "hold">;
}

export interface LayerPair {
  readonly id: Digest;
  /** The request for the target, of a client that may pull both layers. */
  readonly caller: BlobRequest;
  readonly base: Membership;
  readonly target: Membership;
}

interface Job {
  readonly bytes: Promise<number | null>;
  readonly beganMs: number;
}

/** While this many are in progress, further layers travel whole. */
const jobsMax = 16;
/** This includes the wait for both layers. */
const jobMs = 900_000;
/** The least recently requested pair is forgotten first. */
const uselessMax = 10_000;
/** After a failure that may not last, the pair is not tried again for this long. */
const retryMs = 60_000;

export class DeltaMaker {
  readonly #env: Env;
  readonly #deps: DeltaMakerDeps;
  readonly #stopped: AbortSignal;
  readonly #jobs = new Map<Digest, Job>();
  readonly #useless: BoundedCache<Digest, true>;
  readonly #cleanup: DeltaCleanup;

  /** `stopped` aborts when the supernode stops. */
  constructor(env: Env, deps: DeltaMakerDeps, stopped: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#stopped = stopped;
    this.#useless = new BoundedCache({ clock: env.clock, max: uselessMax });
    this.#cleanup = new DeltaCleanup(env, deps, stopped);
  }

  /** Returns true if the delta saves little, or has just failed. */
  isUseless(id: Digest): boolean {
    return this.#useless.get(id) === true;
  }

  /** Returns true if the delta is being made or shared. */
  has(id: Digest): boolean {
    return this.#jobs.has(id) || this.#deps.swarms.get(id) !== undefined;
  }

  /** Returns how long the delta has been in progress. */
  spentMs(id: Digest): number {
    const nowMs = this.#env.clock.monotonic();
    return nowMs - (this.#jobs.get(id)?.beganMs ?? nowMs);
  }

  /** Resolves with the size of the cached delta, or null if there is none. Never rejects. */
  make(pair: LayerPair): Promise<number | null> {
    const { id } = pair;
    const shared = this.#deps.swarms.get(id)?.membership.held;
    if (shared?.proved) return Promise.resolve(shared.bytes);
    if (!this.#jobs.has(id) && this.#jobs.size >= jobsMax) return Promise.resolve(null);
    return this.#jobs.getOrInsertComputed(id, () => ({
      beganMs: this.#env.clock.monotonic(),
      bytes: this.#run(pair).finally(() => this.#jobs.delete(id)),
    })).bytes;
  }

  async #run(pair: LayerPair): Promise<number | null> {
    const { clock, log } = this.#env;
    const late = new AbortController();
    const timer = clock.timer(jobMs, () => late.abort(new IoError("stalled", "it took too long")));
    const layers = { base: pair.base.held.digest, digest: pair.target.held.digest };
    try {
      const bytes =
        (await this.#findCached(pair.id)) ??
        (await withAnySignal([this.#stopped, late.signal], (signal) => this.#make(pair, signal)));
      if (bytes === null) {
        this.#useless.set(pair.id, true);
        log.debug("a delta would save little", layers);
      } else this.#cleanup.watch(pair.id, [layers.base, layers.digest]);
      return bytes;
    } catch (error) {
      if (this.#stopped.aborted) return null;
      this.#useless.set(pair.id, true, retryMs);
      const level = errorCode(error) === null ? "error" : "info";
      log[level]("cannot make a delta", { ...layers, reason: errorMessage(error) });
      return null;
    } finally {
      timer.cancel();
    }
  }

  /** Deletes a damaged or incomplete copy, which no source could complete. */
  async #findCached(id: Digest): Promise<number | null> {
    const { pieces, swarms } = this.#deps;
    const held = await pieces.find(id);
    if (held === null) return null;
    const { bytes, proved } = held;
    const swarm = swarms.get(id);
    if (!proved && swarm !== undefined) swarms.close(swarm);
    if (!proved) held.forget();
    held.release();
    return proved ? bytes : null;
  }

  /** Returns null if the delta saves little. */
  async #make(pair: LayerPair, signal: AbortSignal): Promise<number | null> {
    const { base, id, target } = pair;
    const baseStart = await readStart(base, 2 * sampleBytes, signal);
    if (resemblance(baseStart, await readStart(target, sampleBytes, signal)) < resemblanceMin)
      return null;
    using delta = (await this.#readOwn(pair, signal)) ?? (await this.#compute(pair, signal));
    if (delta === null) return null;
    // An operator may have removed one of the layers, together with its deltas.
    for (const { ended } of [base, target]) ended?.throwIfAborted();
    const held = await this.#deps.swarms.hold(id, delta.size);
    await storeWhole(held, delta);
    held.release();
    const fields = { base: base.held.digest, digest: target.held.digest, bytes: target.held.bytes };
    this.#env.log.info("made a delta", { ...fields, deltaBytes: delta.size });
    return delta.size;
  }

  async #readOwn(
    { base, caller, target }: LayerPair,
    signal: AbortSignal,
  ): Promise<Scratch | null> {
    const request = { base: base.held.digest, size: target.held.bytes, waitMs: jobMs };
    const { loadCodec, readOwnDelta } = this.#deps;
    // This closes the response if the delta cannot be stored.
    const over = new AbortController();
    return await withAnySignal([signal, over.signal], async (until) => {
      try {
        const found = await readOwnDelta?.(caller, request, until);
        return found ? await (await loadCodec()).spool(found.chunks, found.bytes) : null;
      } finally {
        over.abort();
      }
    });
  }

  async #compute({ base, target }: LayerPair, signal: AbortSignal): Promise<Scratch | null> {
    const codec = await this.#deps.loadCodec();
    using stack = new DisposableStack();
    const request = {
      base: await contentOf(codec, await this.#hold(base, stack, signal), stack),
      target: await contentOf(codec, await this.#hold(target, stack, signal), stack),
      bytesMax: deltaBytesMax(target.held.bytes),
    };
    const made = await codec.make(request, signal);
    if (made.ok) return made.value;
    if (made.error.code === "unavailable") throw new IoError("busy", made.error.message);
    return null;
  }

  /** Waits until the layer is verified, and keeps its file open even if its swarm closes. */
  async #hold(layer: Membership, stack: DisposableStack, signal: AbortSignal): Promise<HeldBlob> {
    const { digest, proved } = layer.held;
    if (!proved) await unlessAborted(layer.complete, signal);
    const held = await this.#deps.pieces.find(digest);
    stack.defer(() => held?.release());
    if (!held?.proved) throw new IoError("left", `${digest} is not in the cache`);
    return held;
  }
}

async function readStart(
  layer: Membership,
  bytesMax: number,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const { held } = layer;
  const end = Math.min(bytesMax, held.bytes);
  // The co-located registry's file is complete even before its pieces are hashed.
  if (held.proved) return await held.read(0, end);
  return Buffer.concat(await Array.fromAsync(readSwarm(layer, { start: 0, end }, signal)));
}
