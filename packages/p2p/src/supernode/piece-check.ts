// Checks the pieces of a layer that is not read whole against a list of their hashes (ADR 0048).
//
// The list comes from the registry that supplies the pieces. If it has none, or the two disagree, the
// supernode streams the layer once and computes the list itself, so that the digest decides. Only the
// hashes of pieces that were read are ever signed, so a wrong list never reaches an agent.

import { createHash } from "node:crypto";
import { type Env, errorMessage, IoError, withAnySignal } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import {
  createDigester,
  createPieceHasher,
  digestAlgorithm,
  pieceHashBytes,
} from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import type { Source } from "../source/source.ts";
import type { BlobRequest } from "../wire/messages.ts";
import type { Callers } from "./callers.ts";
import type { ReadSlots } from "./read-slots.ts";

/** Pieces wait this long for the registry's list. After that, they are checked when it arrives. */
const holdMs = 2_000;
/** How long a registry may take to compute its list. */
const pendingMsMax = 600_000;
const askEveryMs = 1_000;
/** Failed requests in a row, for the list or for the layer, before the attempt ends. */
const failuresMax = 3;
const backoff = { firstMs: 250, maxMs: 5_000, jitter: 0.5 };

export interface HashList {
  readonly hashes: Uint8Array;
  /** True if this supernode computed it from bytes that matched the digest. */
  readonly isVerified: boolean;
}

export interface PieceCheckDeps {
  readonly source: Source;
  readonly held: HeldBlob;
  readonly callers: Callers;
  readonly slots: ReadSlots;
  /** True if the registry offers a list. */
  readonly isOffered: boolean;
  readonly known: HashList | null;
  /** Starts to store the whole layer, which makes a list needless. Returns false if it does not fit. */
  readAll(): Promise<boolean>;
  onVerified(list: HashList): void;
  /** Stored pieces may be wrong. `isServed` if the registry's whole layer does not match its digest. */
  onWrong(isServed: boolean): void;
}

/** Returns true if every stored piece has the listed hash. */
function matchesList(held: HeldBlob, hashes: Uint8Array): boolean {
  // Only a piece of the co-located registry is stored without its hash.
  return [...held.have].every((piece) => {
    const hash = held.hash(piece);
    return hash === null ? held.proved : isListed(hashes, piece, hash);
  });
}

function isListed(hashes: Uint8Array, piece: PieceIndex, hash: Uint8Array): boolean {
  const start = piece * pieceHashBytes;
  return Buffer.compare(hashes.subarray(start, start + pieceHashBytes), hash) === 0;
}

export class PieceCheck {
  readonly #env: Env;
  readonly #deps: PieceCheckDeps;
  readonly #signal: AbortSignal;
  #list: HashList | null;
  /** Null until a piece is wanted. Resolves when pieces need not wait for the list any longer. */
  #hold: Promise<void> | null = null;
  /** True while the layer must still be streamed. */
  #isOwed = false;
  #isStreaming = false;
  #mismatches = 0;

  /** `signal` aborts when the swarm closes. */
  constructor(env: Env, deps: PieceCheckDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
    this.#list = deps.known;
  }

  get isStreaming(): boolean {
    return this.#isStreaming;
  }

  /** Gets the list, while the first pieces are being read. */
  begin(): void {
    this.#hold ??= new Promise((release) => {
      if (this.#list !== null) return release();
      const timer = this.#env.clock.timer(holdMs, release);
      void this.#askRegistry().then(async (hashes) => {
        timer.cancel();
        if (hashes !== null) this.#take({ hashes, isVerified: false });
        release();
        // The co-located registry has verified its blobs.
        if (hashes !== null || this.#deps.held.proved || this.#signal.aborted) return;
        if (!(await this.#deps.readAll())) this.#stream();
      });
    });
    if (this.#isOwed) this.#stream();
  }

  /** Stores the piece, unless the list has another hash for it. Then it throws IoError `corrupt`. */
  async store(piece: PieceIndex, content: Uint8Array, write: () => Promise<void>): Promise<void> {
    await this.#hold;
    const list = this.#list;
    const isRight =
      list === null || isListed(list.hashes, piece, createHash("sha256").update(content).digest());
    if (!isRight) {
      // One mismatch may be a fault in transit.
      if (++this.#mismatches > 1 && !list.isVerified) this.#stream();
      throw new IoError("corrupt", `piece ${piece} does not match the registry's hash`);
    }
    await write();
    if (this.#list !== list && this.#list !== null) this.#take(this.#list);
  }

  #take(list: HashList): void {
    if (this.#signal.aborted) return;
    this.#list = list;
    if (matchesList(this.#deps.held, list.hashes)) return;
    if (list.isVerified) this.#deps.onWrong(false);
    else this.#stream();
  }

  async #askRegistry(): Promise<Uint8Array | null> {
    const { callers, held, isOffered, source } = this.#deps;
    const { clock } = this.#env;
    const request = { bytes: held.bytes, onlyStored: held.proved };
    const deadline = clock.monotonic() + pendingMsMax;
    for (let failures = 0; isOffered && failures < failuresMax && clock.monotonic() < deadline; ) {
      const caller = callers.latest;
      if (caller === null || this.#signal.aborted) break;
      try {
        const hashes = (await source.pieceHashes?.(caller, request, this.#signal)) ?? null;
        if (hashes !== "pending") return hashes;
      } catch (error) {
        failures++;
        const fields = { digest: held.digest, error: errorMessage(error) };
        this.#env.log.debug("cannot get the piece hashes of a layer", fields);
      }
      await sleepUnlessAborted(clock, askEveryMs, this.#signal);
    }
    return null;
  }

  /** After a failure, the next wanted piece starts another attempt. */
  #stream(): void {
    if (this.#isStreaming) return;
    this.#isOwed = true;
    this.#isStreaming = true;
    void this.#computeList().then((hashes) => {
      this.#isStreaming = false;
      if (hashes === "failed" || this.#signal.aborted) return;
      this.#isOwed = false;
      if (hashes === "wrong") return this.#deps.onWrong(true);
      const list = { hashes, isVerified: true };
      this.#take(list);
      this.#deps.onVerified(list);
    });
  }

  async #computeList(): Promise<Uint8Array | "wrong" | "failed"> {
    const { callers, held } = this.#deps;
    const { clock, log, random } = this.#env;
    const { bytes, digest } = held;
    const digester = createDigester(digestAlgorithm(digest));
    const hasher = createPieceHasher(bytes);
    let position = 0;
    for (let failures = 0; position < bytes; ) {
      const caller = callers.latest;
      if (caller === null || failures === failuresMax || this.#signal.aborted) return "failed";
      try {
        await this.#readFrom(caller, position, (chunk) => {
          digester.update(chunk);
          hasher.update(chunk);
          position += chunk.length;
          failures = 0;
        });
      } catch (error) {
        if (this.#signal.aborted) return "failed";
        log.warn("cannot read a layer to verify it", { digest, error: errorMessage(error) });
        const pauseMs = backoffMs(backoff, failures++, random.fraction());
        await sleepUnlessAborted(clock, pauseMs, this.#signal);
      }
    }
    return digester.finish() === digest ? hasher.finish() : "wrong";
  }

  /** Reads to the end of the layer, or until the read loses its slot. */
  async #readFrom(
    caller: BlobRequest,
    start: number,
    take: (chunk: Uint8Array) => void,
  ): Promise<void> {
    const { held, slots, source } = this.#deps;
    const slot = await slots.acquire(
      {
        host: caller.registry.toLowerCase(),
        repository: caller.repository,
        kind: start === 0 ? "new" : "resumed",
        bytesLeft: () => held.bytes - start,
        canResume: () => true,
      },
      this.#signal,
    );
    if (slot === null) return;
    try {
      await withAnySignal([this.#signal, slot.taken], async (signal) => {
        const read = await source.read(caller, { start, end: held.bytes }, signal);
        if (!read.ok) throw new IoError("refused", read.error.message);
        for await (const chunk of read.value) {
          take(chunk);
          if (slot.isTurnOver()) return;
        }
      });
    } catch (error) {
      if (!slot.taken.aborted) throw error;
    } finally {
      slot.release();
    }
  }
}
