// Answers reads of verified layers, from the cache or the container runtime's store.
// supernode/swarms/holders.ts and agent/standby/layer-copy.ts are the other ends.

import { type Env, errorMessage } from "@sampan/env";
import { RateLimiter } from "@sampan/env/async";
import type { Digest } from "@sampan/oci/model";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { holderLimits } from "../../wire/holder-messages.ts";
import type { Link } from "../../wire/link.ts";
import type { Message, MessageOf } from "../../wire/messages.ts";
import type { Standby } from "../standby/standby.ts";

export interface HeldReadsDeps {
  readonly store: Pick<PieceStore, "find">;
  /** Starts to seed a blob. */
  readonly offer: (digest: Digest) => Promise<void>;
  readonly standby: Pick<Standby, "admit">;
}

/** Further reads are refused. */
const readsMax = 256;

export class HeldReads {
  readonly #env: Env;
  readonly #deps: HeldReadsDeps;
  readonly #limit: RateLimiter;
  #reads = 0;

  /** `uploadRate` is in bytes per second, or null for no limit. */
  constructor(env: Env, deps: HeldReadsDeps, uploadRate: number | null) {
    this.#env = env;
    this.#deps = deps;
    this.#limit = new RateLimiter(env.clock, uploadRate);
  }

  /** Returns false unless the message is a read. */
  take(link: Link, message: Message): boolean {
    if (message.type !== "read-held") return false;
    void this.#answer(link, message);
    return true;
  }

  async #answer(link: Link, query: MessageOf<"read-held">): Promise<void> {
    const { digest, request } = query;
    this.#reads += 1;
    const content = await this.#read(link, query).catch((error: unknown) => {
      this.#env.log.warn("cannot read a layer for another node", {
        digest,
        reason: errorMessage(error),
      });
      return null;
    });
    this.#reads -= 1;
    link.send({ type: "held-part", request, content: content ?? new Uint8Array() });
  }

  async #read(link: Link, query: MessageOf<"read-held">): Promise<Uint8Array | null> {
    const { bytes, digest, end, start } = query;
    const isValid = start < end && end <= bytes && end - start <= holderLimits.partBytesMax;
    if (!isValid || this.#reads > readsMax) return null;
    if (link.role !== "supernode" && !this.#deps.standby.admit(link, query)) return null;
    this.#limit.spend(end - start);
    const debtMs = this.#limit.debtMs();
    if (debtMs > 0) await this.#env.clock.sleep(debtMs);
    await this.#deps.offer(digest);
    const held = await this.#deps.store.find(digest);
    try {
      return held?.proved && held.bytes === bytes ? await held.read(start, end) : null;
    } finally {
      held?.release();
    }
  }
}
