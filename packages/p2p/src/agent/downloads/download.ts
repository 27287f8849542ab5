// One blob on this agent: downloaded once for all local readers, then seeded to peers.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import {
  pieceBytes,
  pieceHashBytes,
  pieceHashesBytes,
  pieceIndexAt,
  pieceRange,
} from "@sampan/oci/model";
import type { PieceIndex } from "../../core/index.ts";
import type { Membership } from "../../exchange/exchange.ts";
import { ticketLifeMs } from "../../identity/identity.ts";
import { type BlobRequest, sourceWaitMs } from "../../wire/messages.ts";
import type { PartialNotes, PieceList } from "../ranges/partial-notes.ts";
import { follow } from "../signals.ts";

/** Interval between stall checks. */
const stallCheckMs = 500;
/** The stall timeout is this many times longer if other agents are receiving pieces. */
const busySwarmFactor = 3;
/** How often one read downloads a corrupt piece again before it fails. */
const repairsMax = 3;

export interface ReadRange {
  readonly start: number;
  readonly end: number;
}

export class Download {
  readonly membership: Membership;
  /** The latest client request, whose credential is used upstream. Null if there was none. */
  wanted: BlobRequest | null = null;
  /** Monotonic time at which the next ticket is due. */
  renewAt = 0;
  /** Monotonic time of the last ticket request. */
  askedAt = 0;
  /** Monotonic time at which the last read ended. */
  idleSince: number;
  /** Registries that supplied part of the blob. */
  readonly readFrom = new Set<string>();
  /** Registries, in lower case, that are accepted as having this exact blob. */
  readonly verifiedSources = new Set<string>();
  /** Those of them that had a proven ticket. */
  readonly provenSources = new Set<string>();
  /** False if every piece was read for one and the same registry. */
  isMixed = false;
  /** The repositories whose proof is recorded once the blob is complete. */
  readonly awaitingProof = new Set<string>();
  /** Set for a layer that was opened for a range, even if it is downloaded whole by now. */
  notes: PartialNotes | null = null;
  /** True once the layer is downloaded whole because nothing else can verify its ranges. */
  isVerifying = false;
  list: PieceList | null = null;
  /** The parts of a supernode's list that have arrived. */
  #listParts: Uint8Array[] = [];
  /** Wake the readers in `waitForProof`. */
  readonly #proofWaiters = new Set<() => void>();
  /** The value of `membership.complete`, or null until it settles. */
  #wasComplete: boolean | null = null;
  /** How often a supernode has said that the list is getting nearer. */
  #listSteps = 0;
  /** True while the source supplies a partly read layer, because its reader has no ticket. */
  isAlone = false;
  /** True if a registry returned bytes that differ from the stored ones. */
  isLiedAbout = false;
  readers = 0;
  /** Set if the blob comes in segments (assembly.ts). It is aborted once they have ended. */
  assembly: AbortController | null = null;
  /** For a segment: the layer that now stores its bytes. */
  storedIn: Download | null = null;
  /** The total traffic last reported to the supernodes. */
  reportedBytes = 0;
  /** How often a supernode has said that it is waiting for the source. */
  #sourceWaits = 0;
  #ticket: Uint8Array | null = null;
  /** A snapshotter hangs up and asks again before the stall timeout, so the next wait continues the last. */
  #stall = { received: 0, ms: 0 };
  readonly #env: Env;
  readonly #damaged: (download: Download) => void;

  /** `damaged` is called when a stored piece turns out to be corrupt. */
  constructor(env: Env, membership: Membership, damaged: (download: Download) => void) {
    this.#env = env;
    this.#damaged = damaged;
    this.membership = membership;
    this.idleSince = env.clock.monotonic();
    // One listener serves all readers, because this never settles for a partly read layer.
    void membership.complete.then((isWhole) => {
      this.#wasComplete = isWhole;
      for (const wake of this.#proofWaiters) wake();
    });
  }

  /** True if all bytes are stored and the digest is verified. */
  get isComplete(): boolean {
    return this.membership.held.proved;
  }

  /** True for a layer of which only the requested pieces are downloaded, and have space in the cache. */
  get isPartial(): boolean {
    return this.notes !== null && this.membership.isOnDemand && !this.isComplete;
  }

  get bytes(): number {
    return this.membership.held.bytes;
  }

  /** An upper bound, because the last piece counts as full-sized. */
  get missingBytes(): number {
    const { bytes, have } = this.membership.held;
    return (have.length - have.count) * pieceBytes(bytes);
  }

  get receivedBytes(): number {
    const { peer, source, supernode } = this.membership.traffic;
    return peer + source + supernode;
  }

  noteSourceWait(): void {
    this.#sourceWaits++;
  }

  noteListStep(): void {
    this.#listSteps++;
  }

  /** Returns the hashes that verify the ranges of this registry's clients, or null. */
  listFor({ registry }: BlobRequest): Uint8Array | null {
    const { list } = this;
    const applies = list?.registry === "" || list?.registry === registry.toLowerCase();
    if (list === null || !applies) return null;
    // An empty list relies on signed hashes, which under an unproven ticket are of unverified pieces.
    return list.hashes.length > 0 || this.membership.trust.isSure ? list.hashes : null;
  }

  setList(list: PieceList): void {
    const known = this.list;
    if (known?.registry === list.registry && Buffer.compare(known.hashes, list.hashes) === 0)
      return;
    this.list = list;
    for (const wake of this.#proofWaiters) wake();
  }

  takeListPart({ first, hashes, registry }: PieceList & { readonly first: PieceIndex }): void {
    if (first === 0) this.#listParts = [];
    const before = this.#listParts.reduce((sum, { length }) => sum + length, 0);
    if (before !== first * pieceHashBytes) return;
    this.#listParts.push(Buffer.from(hashes));
    const bytes = before + hashes.length;
    if (bytes > 0 && bytes !== pieceHashesBytes(this.bytes)) return;
    this.setList({ hashes: Buffer.concat(this.#listParts.splice(0)), registry });
  }

  /**
   * Waits until the digest is verified or there is a list for the client. Throws like `read`.
   * `goesOn` is called at once and at intervals, and ends the wait by returning false.
   */
  async waitForProof(
    wanted: BlobRequest,
    { goesOn, stallMs }: { readonly goesOn: () => boolean; readonly stallMs: number },
    signal: AbortSignal,
  ): Promise<void> {
    let wake = (): void => undefined;
    const waiter = (): void => wake();
    const wait = async (until: AbortSignal): Promise<void> => {
      while (!this.isComplete && this.listFor(wanted) === null) {
        if (this.#wasComplete === false)
          throw new IoError("left", `the download of ${wanted.digest} has ended`);
        const { have } = this.membership.held;
        if (this.#wasComplete && !have.isFull) {
          // A corrupt piece was dropped, and only a reader that waits for it gets it downloaded again.
          await this.membership.wait(have.firstMissing(), until);
          continue;
        }
        if (!goesOn()) return;
        const woken = new Promise<void>((resolve) => {
          wake = resolve;
        });
        const timer = this.#env.clock.timer(stallCheckMs, wake);
        await unlessAborted(woken, until).finally(() => timer.cancel());
      }
    };
    this.#proofWaiters.add(waiter);
    await this.#unlessStalled(wait, stallMs, signal).finally(() =>
      this.#proofWaiters.delete(waiter),
    );
  }

  takeTicket(ticket: Uint8Array): void {
    // The swarm of the whole blob takes over.
    this.assembly?.abort();
    this.assembly = null;
    // Many ranges are read with one ticket, and every neighbour would check it each time.
    if (ticket === this.#ticket && this.renewAt > 0) return;
    this.#ticket = ticket;
    this.renewAt = this.#env.clock.monotonic() + (ticketLifeMs * 2) / 3;
    if (!this.isComplete) this.membership.renew(ticket);
  }

  /** Waits until all pieces of a range are stored. Throws like `read`. */
  async fetch({ start, end }: ReadRange, stallMs: number, signal: AbortSignal): Promise<void> {
    const { bytes, have } = this.membership.held;
    for (let piece = pieceIndexAt(bytes, start); piece <= pieceIndexAt(bytes, end - 1); piece++) {
      if (!have.has(piece)) await this.#wait(piece, stallMs, signal);
    }
  }

  /**
   * Waits for the byte at `start`, then returns the stored bytes from there, limited by `end` and
   * the size of `into`. Throws IoError `stalled` if no data arrives for `stallMs`, `left` if the
   * node leaves the swarm, or the piece store's error.
   */
  async read(
    range: ReadRange,
    given: { readonly into: Uint8Array; readonly stallMs: number },
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const { held } = this.membership;
    const piece = pieceIndexAt(held.bytes, range.start);
    for (let repairs = 0; ; repairs++) {
      if (!held.have.has(piece)) await this.#wait(piece, given.stallMs, signal);
      const end = this.#readyEnd(piece, Math.min(range.end, range.start + given.into.length));
      try {
        return await held.read(range.start, end, given.into);
      } catch (error) {
        if (errorCode(error) !== "corrupt" || repairs === repairsMax) throw error;
        const reason = errorMessage(error);
        this.#env.log.warn("corrupt piece in the cache; downloading it again", {
          digest: held.digest,
          reason,
        });
        this.renewAt = 0;
        this.#damaged(this);
      }
    }
  }

  /** Returns the end of the run of stored pieces that starts at `piece`, at most `end`. */
  #readyEnd(piece: PieceIndex, end: number): number {
    const { bytes, have } = this.membership.held;
    let last = piece;
    while (pieceRange(bytes, last).end < end && have.has(last + 1)) last++;
    return Math.min(pieceRange(bytes, last).end, end);
  }

  #wait(piece: PieceIndex, stallMs: number, signal: AbortSignal): Promise<void> {
    return this.#unlessStalled((until) => this.membership.wait(piece, until), stallMs, signal);
  }

  get #progress(): number {
    return this.receivedBytes + this.#listSteps;
  }

  /**
   * The arrival of any piece resets the stall timeout, and so does a step towards the list. A supernode that
   * is waiting for the source does so for up to `sourceWaitMs`.
   */
  async #unlessStalled(
    wait: (signal: AbortSignal) => Promise<void>,
    stallMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#env;
    const giveUp = new AbortController();
    const following = follow(giveUp, signal);
    let received = this.#progress;
    // Counting checks leaves out the time in which this process did not run.
    let stalledMs = this.isPartial && this.#stall.received === received ? this.#stall.ms : 0;
    let excused = { ms: 0, waits: this.#sourceWaits };
    let peerPieces = Number.POSITIVE_INFINITY;
    const check = (): void => {
      stalledMs = this.#progress === received ? stalledMs + stallCheckMs : 0;
      // Segments have their own timeouts.
      if (this.assembly?.signal.aborted === false) stalledMs = 0;
      received = this.#progress;
      if (stalledMs === 0 || excused.waits !== this.#sourceWaits) {
        excused = { ms: Math.min(stalledMs, sourceWaitMs - stallMs), waits: this.#sourceWaits };
      }
      if (stalledMs <= stallMs / 2) peerPieces = this.#peerPieces;
      const ownMs = this.#peerPieces > peerPieces ? busySwarmFactor * stallMs : stallMs;
      const limitMs = excused.ms + ownMs;
      if (stalledMs < limitMs) timer = clock.timer(stallCheckMs, check);
      else {
        const message = `download stalled: no data received for ${limitMs} ms`;
        giveUp.abort(new IoError("stalled", message));
      }
    };
    let timer = clock.timer(stallCheckMs, check);
    try {
      await wait(giveUp.signal);
    } finally {
      this.#stall = { received, ms: Math.max(stalledMs - excused.ms, 0) };
      timer.cancel();
      following.stop();
    }
  }

  /** The sum of the pieces that the neighbouring agents have announced. */
  get #peerPieces(): number {
    let pieces = 0;
    for (const { link, have } of this.membership.neighbours()) {
      if (link.role === "agent") pieces += have.count;
    }
    return pieces;
  }

  /** @deprecated Use `verifiedSources`. */
  get believed(): Set<string> {
    return this.verifiedSources;
  }
}
