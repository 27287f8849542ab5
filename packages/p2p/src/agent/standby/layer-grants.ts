// Decides which neighbours may copy one verified layer without a ticket, and how many at a time.

import { createHmac, timingSafeEqual } from "node:crypto";
import type { Clock, Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { LayerStatus } from "../../core/reader-election.ts";
import { ticketLifeMs } from "../../identity/identity.ts";
import type { HeldBlob } from "../../pieces/piece-store.ts";
import type { NodeId } from "../../wire/messages.ts";
import { computeProof } from "./access-proof.ts";

/** Further neighbours wait, and then find more nodes to copy from. */
export const copiesMax = 3;
/** A smaller layer is sent to all neighbours at once, which is quicker than taking turns. */
const turnsBytesMin = 8 * 1024 * 1024;
/** A neighbour that requests nothing for this long no longer counts as copying. */
const turnMs = 1_000;
const grantsMax = 256;
/** After this many wrong proofs, the layer is sent only with tickets. */
const failuresMax = 8;

export class LayerGrants {
  readonly #clock: Clock;
  readonly #self: NodeId;
  readonly #held: HeldBlob;
  readonly #secret: Uint8Array;
  readonly #granted: BoundedCache<NodeId, true>;
  readonly #failed = new Set<NodeId>();
  readonly #checking = new Set<NodeId>();
  /** The monotonic time of the last request of each neighbour that is copying. */
  readonly #turns = new Map<NodeId, number>();
  #sentBytes = 0;

  constructor({ clock, random }: Env, self: NodeId, held: HeldBlob) {
    this.#clock = clock;
    this.#self = self;
    this.#held = held;
    this.#secret = random.bytes(32);
    this.#granted = new BoundedCache({ max: grantsMax, clock, ttlMs: ticketLifeMs });
  }

  statusFor(requester: NodeId): LayerStatus<NodeId> | null {
    if (this.#isRefused(requester)) return null;
    const now = this.#clock.monotonic();
    for (const [node, at] of this.#turns) if (now - at > turnMs) this.#turns.delete(node);
    const isBusy = this.#held.bytes >= turnsBytesMin && this.#turns.size >= copiesMax;
    return { stage: isBusy ? "working" : "ready", path: [this.#self], progress: this.#sentBytes };
  }

  /** Returns the seed of the requester's challenge, or null if it is not its turn. */
  challenge(requester: NodeId): Uint8Array | null {
    if (this.statusFor(requester)?.stage !== "ready") return null;
    this.#turns.set(requester, this.#clock.monotonic());
    return this.#seedOf(requester);
  }

  /** Grants the layer if the proof is right. A node has one attempt. Throws the piece store's error. */
  async check(requester: NodeId, proof: Uint8Array): Promise<boolean> {
    if (this.#isRefused(requester) || this.#checking.has(requester)) return false;
    const held = this.#held;
    const challenge = {
      seed: this.#seedOf(requester),
      bytes: held.bytes,
      requester,
      holder: this.#self,
    };
    this.#checking.add(requester);
    try {
      const expected = await computeProof(challenge, ({ start, end }) => held.read(start, end));
      const isRight = proof.length === expected.length && timingSafeEqual(proof, expected);
      if (isRight) this.#granted.set(requester, true);
      else this.#failed.add(requester);
      return isRight;
    } finally {
      this.#checking.delete(requester);
    }
  }

  /** Records a read, or returns false if the requester has no grant. */
  admit(requester: NodeId, bytes: number): boolean {
    if (!this.#granted.has(requester)) return false;
    this.#granted.set(requester, true);
    this.#turns.set(requester, this.#clock.monotonic());
    this.#sentBytes = (this.#sentBytes + bytes) % 2 ** 48;
    return true;
  }

  #isRefused(requester: NodeId): boolean {
    return this.#failed.has(requester) || this.#failed.size >= failuresMax;
  }

  /** A node always gets the same challenge, so it cannot ask until it gets ranges that it can guess. */
  #seedOf(requester: NodeId): Uint8Array {
    return createHmac("sha256", this.#secret).update(requester).digest();
  }
}
