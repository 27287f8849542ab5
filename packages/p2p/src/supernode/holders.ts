// The agents whose container runtimes have a layer (ADR 0043). No signed hashes exist for such a
// layer, and an agent is not trusted. The supernode therefore copies all of it and verifies the digest
// before it opens the swarm. runtime-store/sharing.ts is the other end.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { type ByteRange, type Digest, pieceRange } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import type { Membership } from "../exchange/exchange.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import { holderLimits } from "../wire/holder-messages.ts";
import type { Link } from "../wire/link.ts";
import type { Message, MessageOf } from "../wire/messages.ts";

/** Further holders and layers are not recorded. */
const holdersMax = 8;
const layersMax = 200_000;
/** A copy must end before the agent that asked gives up, which it does after 20 s. */
const copyMs = 15_000;
const copyBytesMax = 4 * 1024 ** 3;
/** Further layers come from the registry. Each copy holds up to `piecesMax` pieces in memory. */
const copiesMax = 32;
const piecesMax = 3;
/** The holder hashes the whole layer before it sends the first byte. */
const firstPartMs = 8_000;
const partMs = 3_000;
const checkMs = 250;
/** After this long, a copy that is too slow to end in time is given up. */
const trialMs = 3_000;
/** How long a holder is passed over after it stalled or sent wrong content. */
const pauseMs = { stalled: 60_000, spoilt: 600_000 };
/** Holders are invited to a swarm with fewer members than this. */
const seedersAim = 4;
const inviteWaitMs = 1_000;
const inviteAgainMs = 60_000;

interface Holder {
  readonly link: Link;
  /** Its recorded layers, each with the monotonic time from which it may be invited. */
  readonly layers: Map<Digest, number>;
  readonly reads: Semaphore;
  readonly waiting: Map<number, (content: Uint8Array) => void>;
  pausedUntil: number;
}

export class Holders {
  readonly #env: Env;
  readonly #byLink = new Map<Link, Holder>();
  readonly #byDigest = new Map<Digest, Set<Holder>>();
  readonly #copiedBytes;
  #requests = 0;
  #copies = 0;

  constructor(env: Env) {
    this.#env = env;
    this.#copiedBytes = env.metrics.counter("sampan_supernode_copied_bytes_total", {
      help: "Blob bytes read from the content stores of nodes instead of upstream registries.",
    });
  }

  /** Returns false if the message is not about a runtime's store. */
  take(link: Link, message: Message): boolean {
    if (message.type === "holds") this.#record(link, message);
    else if (message.type === "held-part") {
      this.#byLink.get(link)?.waiting.get(message.request)?.(message.content);
    } else return false;
    return true;
  }

  gone(link: Link): void {
    const holder = this.#byLink.get(link);
    if (holder === undefined) return;
    this.#byLink.delete(link);
    for (const digest of holder.layers.keys()) this.#remove(holder, digest);
    for (const settle of holder.waiting.values()) settle(new Uint8Array());
  }

  has(digest: Digest): boolean {
    return this.#available(digest).length > 0;
  }

  /** Fills and verifies the blob. After false, the caller must delete it: its pieces are unverified. */
  async copy(held: HeldBlob): Promise<boolean> {
    const { bytes, digest } = held;
    if (bytes > copyBytesMax || this.#copies >= copiesMax) return false;
    const deadline = this.#env.clock.monotonic() + copyMs;
    this.#copies += 1;
    try {
      // All pieces come from one holder, so that a mismatch has one culprit.
      for (const holder of this.#available(digest)) {
        if (held.have.count > 0 || this.#env.clock.monotonic() + firstPartMs > deadline) break;
        try {
          await this.#copyFrom(holder, held, deadline);
          return true;
        } catch (error) {
          if (!(error instanceof IoError)) throw error;
          const code = errorCode(error);
          if (code === "stalled" || code === "spoilt") {
            holder.pausedUntil = this.#env.clock.monotonic() + pauseMs[code];
          }
          const fields = { digest, node: holder.link.node, reason: error.message };
          this.#env.log[code === "spoilt" ? "warn" : "info"](
            "cannot copy a layer from a node",
            fields,
          );
        }
      }
      return false;
    } finally {
      this.#copies -= 1;
    }
  }

  /** Asks holders to seed a swarm that has few members, and waits briefly for them to enter. */
  async invite(membership: Membership): Promise<void> {
    const { held } = membership;
    const members = new Set([...membership.neighbours()].map(({ link }) => link));
    const now = this.#env.clock.monotonic();
    const invited = this.#available(held.digest)
      .filter(({ layers, link }) => !members.has(link) && (layers.get(held.digest) ?? 0) <= now)
      .slice(0, Math.max(seedersAim - members.size, 0));
    const invitations = invited.map(async (holder) => {
      holder.layers.set(held.digest, now + inviteAgainMs);
      await this.#ask(holder, held, { start: 0, end: 1 }, inviteWaitMs).catch((error: unknown) => {
        this.#env.log.debug("a node does not seed a layer yet", { reason: errorMessage(error) });
      });
    });
    await Promise.all(invitations);
  }

  #available(digest: Digest): Holder[] {
    const now = this.#env.clock.monotonic();
    const holders = [...(this.#byDigest.get(digest) ?? [])];
    return holders.filter(({ pausedUntil }) => pausedUntil <= now);
  }

  async #copyFrom(holder: Holder, held: HeldBlob, deadline: number): Promise<void> {
    const { clock } = this.#env;
    const { have } = held;
    await this.#ask(holder, held, { start: 0, end: 1 }, firstPartMs);
    const began = clock.monotonic();
    let next = 0;
    const work = async (): Promise<void> => {
      try {
        while (next < have.length) {
          const spentMs = clock.monotonic() - began;
          const neededMs = spentMs < trialMs ? spentMs : (spentMs * have.length) / (have.count + 1);
          if (began + neededMs > deadline)
            throw new IoError("slow", "the copy would take too long");
          await this.#copyPiece(holder, held, next++, deadline);
        }
      } finally {
        next = have.length;
      }
    };
    for (const result of await Promise.allSettled(Array.from({ length: piecesMax }, work))) {
      if (result.status === "rejected") throw result.reason;
    }
    if (!(await held.prove())) throw new IoError("spoilt", "digest mismatch in the node's content");
  }

  async #copyPiece(holder: Holder, held: HeldBlob, piece: PieceIndex, deadline: number) {
    const { start, end } = pieceRange(held.bytes, piece);
    const parts: Promise<Uint8Array>[] = [];
    for (let at = start; at < end; at += holderLimits.partBytesMax) {
      const range = { start: at, end: Math.min(at + holderLimits.partBytesMax, end) };
      const read = async (): Promise<Uint8Array> => {
        const now = this.#env.clock.monotonic();
        if (now > deadline || now < holder.pausedUntil)
          throw new IoError("slow", "the node is slow");
        return await this.#ask(holder, held, range, partMs);
      };
      parts.push(holder.reads.run(1, read));
    }
    await held.write(piece, Buffer.concat(await Promise.all(parts)), null);
    held.advanceDigest();
    this.#copiedBytes.add(end - start);
  }

  /** Throws IoError `stalled`, or `refused` if the holder cannot supply the range. */
  #ask(holder: Holder, { bytes, digest }: HeldBlob, range: ByteRange, waitMs: number) {
    return new Promise<Uint8Array>((resolve, reject) => {
      const request = this.#requests++ % 2 ** 32;
      // Counting checks leaves out the time in which this process did not run.
      let waitedMs = 0;
      const check = (): void => {
        waitedMs += checkMs;
        if (waitedMs < waitMs) timer = this.#env.clock.timer(checkMs, check);
        else {
          holder.waiting.delete(request);
          reject(new IoError("stalled", `no response within ${waitMs} ms`));
        }
      };
      let timer = this.#env.clock.timer(checkMs, check);
      const settle = (content: Uint8Array): void => {
        timer.cancel();
        holder.waiting.delete(request);
        if (content.length === range.end - range.start) resolve(content);
        else reject(new IoError("refused", "the node no longer has the layer"));
      };
      holder.waiting.set(request, settle);
      if (!this.#byLink.has(holder.link)) settle(new Uint8Array());
      else holder.link.send({ type: "read-held", request, digest, bytes, ...range });
    });
  }

  #record(link: Link, { added, removed }: MessageOf<"holds">): void {
    const holder: Holder = this.#byLink.get(link) ?? {
      link,
      layers: new Map(),
      reads: new Semaphore(holderLimits.readsMax),
      waiting: new Map(),
      pausedUntil: Number.NEGATIVE_INFINITY,
    };
    this.#byLink.set(link, holder);
    for (const digest of removed) this.#remove(holder, digest);
    for (const digest of added) {
      if (holder.layers.size >= holderLimits.blobsMax) break;
      const holders = this.#byDigest.get(digest) ?? new Set();
      const isFull =
        holders.size === 0 ? this.#byDigest.size >= layersMax : holders.size >= holdersMax;
      if (isFull || holders.has(holder)) continue;
      this.#byDigest.set(digest, holders.add(holder));
      holder.layers.set(digest, Number.NEGATIVE_INFINITY);
    }
  }

  #remove(holder: Holder, digest: Digest): void {
    const holders = this.#byDigest.get(digest);
    holder.layers.delete(digest);
    if (holders?.delete(holder) && holders.size === 0) this.#byDigest.delete(digest);
  }
}
