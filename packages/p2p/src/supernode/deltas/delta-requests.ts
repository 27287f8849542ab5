// Handles `find-delta`. A delta reveals both of its layers, so the client is authorized for each, and its
// registry passes the proof of possession for each, exactly as if the client had requested them.

import { type Env, err, ok, type Result } from "@sampan/env";
import { type Digest, pieceBytes } from "@sampan/oci/model";
import type { Membership } from "../../exchange/exchange.ts";
import type { Signer, Trust } from "../../identity/identity.ts";
import { sourceFailure } from "../../source/refusals.ts";
import type { Refusal } from "../../source/source.ts";
import { formatDeltaId } from "../../wire/delta-id.ts";
import { protocolVersion } from "../../wire/features.ts";
import type { Link } from "../../wire/link.ts";
import { type BlobRequest, type MessageOf, sourceWaitMs } from "../../wire/messages.ts";
import { partOf } from "../files/segment-reads.ts";
import type { Blobs } from "../requests/blobs.ts";
import type { Swarm } from "../swarms/swarm.ts";
import type { Swarms } from "../swarms/swarms.ts";
import { DeltaMaker, type DeltaMakerDeps, type LayerPair } from "./delta-maker.ts";

export interface DeltaRequestsDeps extends DeltaMakerDeps {
  readonly blobs: Pick<Blobs, "find">;
  readonly signer: Pick<Signer, "keyedHash">;
  readonly swarms: DeltaMakerDeps["swarms"] & Pick<Swarms, "admit" | "open">;
  readonly createTicket: (digest: Digest, link: Link, trust: Trust) => Uint8Array;
}

type Response = Result<MessageOf<"delta-found">, Refusal>;

/** What one core is assumed to make. */
const madeBytesPerMs = 20_000;
/** The speed at which the layers arrive is judged at this interval. */
const checkMs = 250;
/** A delta that was requested within this time keeps its space. */
const neededMs = 30_000;

/** The status is below 500, because a layer that travels whole is no failure of the supernode. */
export function noDelta(reason: string): Result<never, Refusal> {
  return err(sourceFailure("declined", 409, `no delta: ${reason}`));
}

export class DeltaRequests {
  readonly #env: Env;
  readonly #deps: DeltaRequestsDeps;
  readonly #maker: DeltaMaker;

  /** `stopped` aborts when the supernode stops. */
  constructor(env: Env, deps: DeltaRequestsDeps, stopped: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#maker = new DeltaMaker(env, deps, stopped);
  }

  async find(link: Link, query: MessageOf<"find-delta">): Promise<Response> {
    const { credential, digest, registry, repository, request } = query;
    const deadlineMs = this.#env.clock.monotonic() + Math.min(query.waitMs, sourceWaitMs);
    const caller = { credential, digest, registry, repository };
    const target = await this.#admit(caller);
    if (target === null) return noDelta("the layer is not available");
    const choices = query.bases
      .filter((base) => base !== digest)
      .map((base) => ({ base, id: this.#idOf(base, digest) }))
      .toSorted((a, b) => Number(this.#maker.has(b.id)) - Number(this.#maker.has(a.id)));
    for (const { base, id } of choices) {
      if (this.#maker.isUseless(id)) continue;
      const old = await this.#admit({ ...caller, digest: base });
      if (old === null) continue;
      const pair = { id, caller, base: old.membership, target: target.membership };
      const bytes = await this.#waitFor(pair, deadlineMs);
      if (bytes === null) break;
      // The first registry of a layer is admitted without proof, until the digest is verified.
      if (!old.trust.isSure || !target.trust.isSure) break;
      const swarm = await this.#share({ ...caller, digest: id }, bytes, link);
      if (swarm === null) break;
      const ticket = this.#deps.createTicket(id, link, swarm.trust);
      return ok({ type: "delta-found", request, id, base, bytes, ticket });
    }
    // The message is the same for every cause, because the client may not know the bases.
    return noDelta("none that saves enough is ready in time");
  }

  /** Another release may make another delta of the same layers. */
  #idOf(base: Digest, target: Digest): Digest {
    const key = Buffer.from(`delta ${protocolVersion} ${base} ${target}`);
    return formatDeltaId(base, target, this.#deps.signer.keyedHash(key));
  }

  /** Returns null unless the client may pull the layer, and the supernode has room for it. */
  async #admit(caller: BlobRequest): Promise<Swarm | null> {
    const { blobs, swarms } = this.#deps;
    const found = await blobs.find(caller);
    if (!found.ok) return null;
    const admitted = await swarms.admit(caller, found.value.bytes);
    const swarm = swarms.get(caller.digest);
    // A swarm that has opened meanwhile may have accepted another registry.
    return admitted.ok && swarm?.isWholeFor(caller) ? swarm : null;
  }

  /** Returns null as soon as the delta cannot be ready by the deadline. It is still made for later agents. */
  async #waitFor(pair: LayerPair, deadlineMs: number): Promise<number | null> {
    const { clock } = this.#env;
    const missing = (): number => missingBytes(pair.base) + missingBytes(pair.target);
    const start = { ms: clock.monotonic(), missingBytes: missing() };
    const { promise, resolve } = Promise.withResolvers<number | null>();
    const check = (): void => {
      const nowMs = clock.monotonic();
      const bytesPerMs = (start.missingBytes - missing()) / (nowMs - start.ms);
      const makeMs = pair.target.held.bytes / madeBytesPerMs;
      const leftMs =
        missing() === 0
          ? Math.max(makeMs - this.#maker.spentMs(pair.id), 0)
          : missing() / bytesPerMs + makeMs;
      if (nowMs + leftMs >= deadlineMs || leftMs < 0) resolve(null);
      else timer = clock.timer(checkMs, check);
    };
    // A registry takes a while to send its first byte.
    let timer = clock.timer(Math.max(checkMs, (deadlineMs - start.ms) / 10), check);
    void this.#maker.make(pair).then(resolve);
    return await promise.finally(() => timer.cancel());
  }

  /** Opens the swarm of a cached delta. Returns null if it has left the cache. */
  async #share(caller: BlobRequest, bytes: number, { node }: Link): Promise<Swarm | null> {
    const { swarms } = this.#deps;
    const gone = async () => noDelta("it has left the cache");
    const swarm: Swarm | null = await swarms.open(caller.digest, bytes, {
      source: () => partOf(gone, { start: 0, end: bytes }, false),
      isCopy: true,
      isNeeded: () => this.#env.clock.monotonic() - (swarm?.wantedAt ?? 0) < neededMs,
      overdraftBytes: 0,
    });
    if (swarm === null) return null;
    if (!swarm.membership.held.proved) {
      swarms.close(swarm);
      return null;
    }
    const named = { ...caller, repository: `${caller.repository} (delta)`, credential: "" };
    return (await swarm.admit(named, node)) ? swarm : null;
  }
}

function missingBytes({ held }: Membership): number {
  return held.proved ? 0 : (held.have.length - held.have.count) * pieceBytes(held.bytes);
}
