// Computes the digest of a layer whose segments pass through the supernode in order. A match proves
// that their registry has the layer, which the supernode must know to serve it during an outage.

import { errorMessage, type Log } from "@sampan/env";
import { type ByteRange, digestAlgorithm } from "@sampan/oci/model";
import type { Membership } from "../../exchange/exchange.ts";
import { type AsyncDigester, hasherOf } from "../../hashing/hasher.ts";
import type { Source } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import { readSwarm } from "./segment-reads.ts";

/** One attempt to hash the layer from its start. */
interface Pass {
  readonly digester: AsyncDigester;
  /** The end of the queued segments. */
  end: number;
  queue: Promise<void>;
}

/** Further repositories get their proof from a later pull. */
const callersMax = 32;

export class WindowDigest {
  readonly #log: Log;
  readonly #source: Pick<Source, "hasProved" | "markProved">;
  readonly #bytes: number;
  /** The clients that await the proof, by repository. */
  readonly #callers = new Map<string, BlobRequest>();
  readonly #queued = new Set<Membership>();
  #pass: Pass | null = null;
  #isProved = false;

  constructor(log: Log, source: Pick<Source, "hasProved" | "markProved">, bytes: number) {
    this.#log = log;
    this.#source = source;
    this.#bytes = bytes;
  }

  /** True if the segment is complete and only waits to be hashed. */
  needs(segment: Membership | undefined): boolean {
    const [next] = this.#queued;
    const isReady = next?.held.have.isFull === true && segment?.held.have.isFull === true;
    return isReady && this.#queued.has(segment);
  }

  /** Call it for each segment that a client is admitted to. */
  add(
    caller: BlobRequest,
    { start, end }: ByteRange,
    segment: Membership,
    signal: AbortSignal,
  ): void {
    if (this.#source.hasProved?.(caller) !== false) return;
    if (this.#callers.size < callersMax) this.#callers.set(caller.repository, caller);
    if (this.#isProved) {
      this.#markProved();
      return;
    }
    if (start === 0) {
      const digester = hasherOf(segment.held).digester(digestAlgorithm(caller.digest));
      this.#pass ??= { digester, end: 0, queue: Promise.resolve() };
    }
    const pass = this.#pass;
    if (pass === null || pass.end < start || pass.end >= end) return;
    const rest = { start: pass.end - start, end: end - start };
    pass.end = end;
    this.#queued.add(segment);
    const hash = async (): Promise<void> => {
      if (this.#pass !== pass) return;
      for await (const chunk of readSwarm(segment, rest, signal)) await pass.digester.update(chunk);
      if (end < this.#bytes) return;
      this.#isProved = pass.digester.finish() === caller.digest;
      if (this.#isProved) this.#markProved();
    };
    pass.queue = pass.queue
      .then(hash)
      .catch((error: unknown) => {
        this.#pass = null;
        this.#log.debug("cannot hash a segment", {
          digest: caller.digest,
          reason: errorMessage(error),
        });
      })
      .finally(() => this.#queued.delete(segment));
  }

  #markProved(): void {
    for (const caller of this.#callers.values()) this.#source.markProved?.(caller);
    this.#callers.clear();
  }
}
