// The supernode's back-to-source fetch. It reads a blob once, from the first missing piece, and
// shares each piece as it arrives. An interrupted read resumes with a range request and the latest
// client's credential. Pieces that members still have, after an eviction, a restart or a failover,
// come from them instead. Pieces that a reader is waiting for are read out of order by a second
// request, and the main read skips them.

import { type Env, errorMessage } from "@sampan/env";
import { pieceBytes, pieceRange } from "@sampan/oci/model";
import { type PieceIndex, type PieceRun, PieceSet } from "../core/index.ts";
import type { Membership } from "../exchange/exchange.ts";
import { cutIntoPieces } from "../source/piece-cutter.ts";
import type { Source } from "../source/source.ts";
import type { BlobRequest } from "../wire/messages.ts";
import type { Callers } from "./callers.ts";
import { type Cursor, ReadCursors } from "./read-cursors.ts";
import { Slots } from "./slots.ts";

const retryMsMin = 250;
const retryMsMax = 30_000;

/** Limit on bytes hashed but not yet sent, so that they are still in the CPU cache when sent. */
const aheadBytesMax = 32 * 1024 * 1024;
/** Past that limit hashing continues slowly, because members also need hashes among themselves. */
const aheadStepBytes = 4 * 1024 * 1024;
const aheadPauseMs = 50;

/** If members supply no piece for this long, their pieces are read from the source. */
const membersMs = 2_000;
const pollMs = 200;
/** Maximum member bitfields examined. In a large swarm these cover all available pieces. */
const membersMax = 64;

/** Limits on the wanted runs of one blob. Runs beyond `wantedMax` are left to the main read. */
const wantedMax = 256;
const wantedReads = { allMax: 4, eachMax: 4 } as const;
const wantedPollMs = 50;
/** A wanted run of this size at the end of the blob is a resumed pull. */
const resumedBytesMin = 1024 * 1024;

/** Ends a read that has reached the pieces of another read. */
const overtaken = new Error("another read has taken the next piece");

export interface SourceFetchDeps {
  readonly source: Source;
  /** Limits concurrent reads, in total and per registry. */
  readonly reads: Slots;
  readonly membership: Membership;
  readonly callers: Callers;
}

export class SourceFetch {
  readonly #env: Env;
  readonly #deps: SourceFetchDeps;
  /** Registries that supplied part of the blob. */
  readonly readFrom = new Set<string>();
  readonly #cursors = new ReadCursors();
  /** Pieces that this supernode has read from the source itself. */
  readonly #readHere: PieceSet;
  readonly #wantedReads = new Slots(wantedReads);
  /** The wanted runs that are queued or being read, as `first+count`. */
  readonly #wanted = new Set<string>();
  /** Whether the source supports range requests. Null until a wanted run needs to know. */
  #ranges: Promise<boolean> | null = null;
  #failures = 0;
  /** Bytes received from members at the last check, and the monotonic time they last grew. */
  #given = { bytes: 0, at: Number.NEGATIVE_INFINITY };
  #isRunning = false;
  /** A spare read buffer for a blob that is already stored locally. */
  #buffer: Buffer | null = null;

  constructor(env: Env, deps: SourceFetchDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#readHere = new PieceSet(deps.membership.held.have.length);
  }

  /** True if pieces are missing and the last source read failed. */
  get fails(): boolean {
    return this.#failures > 0 && !this.#deps.membership.held.have.isFull;
  }

  /** True while the source's Retry-After applies. Agents must not read it either. */
  get isDelayed(): boolean {
    const { callers, source } = this.#deps;
    return callers.latest !== null && source.isDelayed?.(callers.latest) === true;
  }

  /** True if pieces are missing and members supplied some recently. */
  get isGivenByMembers(): boolean {
    const { membership } = this.#deps;
    const now = this.#env.clock.monotonic();
    const bytes = membership.traffic.peer;
    if (bytes > this.#given.bytes) this.#given = { bytes, at: now };
    return now - this.#given.at < membersMs && !membership.held.have.isFull;
  }

  /** Starts reading the missing pieces unless already running. Call it again if a piece is lost. */
  start(signal: AbortSignal): void {
    if (this.#isRunning || this.#deps.membership.held.have.isFull) return;
    this.#isRunning = true;
    void this.#run(signal).then(() => {
      this.#isRunning = false;
    });
  }

  /** Reads these pieces ahead of the others. */
  hurry({ first, count }: PieceRun, signal: AbortSignal): void {
    const key = `${first}+${count}`;
    if (this.#deps.membership.held.have.firstMissing(first) >= first + count) return;
    if (this.#wanted.has(key) || this.#wanted.size === wantedMax) return;
    this.#wanted.add(key);
    void this.#wantedReads
      .use("", () => this.#readWanted({ first, count }, signal))
      .then(() => this.#wanted.delete(key));
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { callers, membership, reads } = this.#deps;
    const { have } = membership.held;
    while (!have.isFull && !signal.aborted) {
      const caller = this.#caller;
      if (caller === null) {
        await callers.next(signal);
        continue;
      }
      const lacking = this.#lacking();
      if (lacking === null) {
        await this.#env.clock.sleep(pollMs, signal).catch(() => undefined);
        continue;
      }
      if (membership.held.proved && this.#isAhead) {
        await this.#env.clock.sleep(aheadPauseMs, signal).catch(() => undefined);
      }
      const before = have.count;
      const failed = await reads.use(caller.registry.toLowerCase(), () => {
        return this.#read(this.#missingFrom(lacking), signal);
      });
      if (have.count > before) this.#failures = 0;
      if (!failed) continue;
      this.#failures += 1;
      const backoffMs = Math.min(retryMsMin * 2 ** (this.#failures - 1), retryMsMax);
      const waitMs = backoffMs * (0.5 + this.#env.random.fraction() / 2);
      await this.#env.clock.sleep(waitMs, signal).catch(() => undefined);
    }
  }

  /** The client whose credential is used. One client's rate limit must not stop the others. */
  get #caller(): BlobRequest | null {
    const { callers, source } = this.#deps;
    return callers.choose((caller) => source.isDelayed?.(caller) === true);
  }

  /** Returns the first run that neither members nor a running read will supply, or null. */
  #lacking(): Span | null {
    const { have } = this.#deps.membership.held;
    const elsewhere = this.isGivenByMembers ? this.#haveOfMembers() : [];
    const isLacking = (piece: PieceIndex): boolean => {
      if (have.has(piece) || this.#cursors.covers(piece)) return false;
      return !elsewhere.some((pieces) => pieces.has(piece));
    };
    let first = have.firstMissing();
    while (first < have.length && !isLacking(first)) first++;
    let end = first;
    while (end < have.length && isLacking(end)) end++;
    return first === end ? null : { first, end };
  }

  #haveOfMembers(): PieceSet[] {
    const sets: PieceSet[] = [];
    for (const { have } of this.#deps.membership.neighbours()) {
      if (have.isFull) return [have];
      if (have.count > 0 && sets.length < membersMax) sets.push(have);
    }
    return sets;
  }

  /**
   * Reads the missing pieces of a wanted run, unless a running read is about to reach them. After
   * a failure they are left to the main read.
   */
  async #readWanted({ first, count }: PieceRun, signal: AbortSignal): Promise<void> {
    const { membership, reads } = this.#deps;
    const { have } = membership.held;
    const { clock } = this.#env;
    const end = first + count;
    for (let piece = have.firstMissing(first); piece < end; piece = have.firstMissing(piece)) {
      const caller = this.#caller;
      if (caller === null || signal.aborted || this.isDelayed) return;
      if (this.#cursors.isReading(piece) && this.#cursors.covers(end - 1)) return;
      if (this.#cursors.reachesSoon(piece, clock.monotonic()) || this.#isLeftToMembers(piece)) {
        await clock.sleep(wantedPollMs, signal).catch(() => undefined);
        continue;
      }
      if (!(await this.#supportsRanges(caller, signal))) return;
      const span = { first: piece, end };
      const failed = await reads.express.use(caller.registry.toLowerCase(), () => {
        return this.#read(this.#missingFrom(span), signal);
      });
      if (failed) return;
    }
  }

  #isLeftToMembers(piece: PieceIndex): boolean {
    return this.isGivenByMembers && this.#haveOfMembers().some((pieces) => pieces.has(piece));
  }

  /** A source without ranges would send everything before the wanted piece a second time. */
  #supportsRanges(caller: BlobRequest, signal: AbortSignal): Promise<boolean> {
    if (this.#deps.membership.held.proved) return Promise.resolve(true);
    const unknown = (): boolean => {
      this.#ranges = null;
      return false;
    };
    this.#ranges ??= this.#deps.source
      .find(caller, signal)
      .then((found) => (found.ok ? found.value.ranges : unknown()), unknown);
    return this.#ranges;
  }

  /** Shortens the span to the pieces before the first one that is stored or being read. */
  #missingFrom({ first, end }: Span): Span {
    let last = first;
    while (last < end && !this.#isTaken(last)) last++;
    return { first, end: last };
  }

  #isTaken(piece: PieceIndex): boolean {
    return this.#deps.membership.held.have.has(piece) || this.#cursors.isReading(piece);
  }

  /** Reads one run of missing pieces. Returns true if the read was interrupted. */
  async #read({ first, end }: Span, signal: AbortSignal): Promise<boolean> {
    const { held } = this.#deps.membership;
    const caller = this.#caller;
    if (caller === null || signal.aborted || first === end) return false;
    const cursor = this.#cursors.open(first, end, this.#env.clock.monotonic());
    // A read that is stopped wastes its bytes in flight, which are fewest just after it began.
    const tailBytes = held.bytes - pieceRange(held.bytes, first).start;
    if (end === held.have.length && tailBytes >= resumedBytesMin) this.#cursors.cutBefore(cursor);
    try {
      if (!held.proved) return await this.#readUpstream(caller, cursor, signal);
      await this.#takeHeld(cursor);
      return false;
    } catch (error) {
      if (signal.aborted || error === overtaken) return false;
      const what = { digest: held.digest, registry: caller.registry, error: errorMessage(error) };
      this.#env.log.warn("back-to-source read was interrupted; will retry", what);
      return true;
    } finally {
      this.#cursors.close(cursor);
    }
  }

  /** Returns true if the source asked for a delay. */
  async #readUpstream(caller: BlobRequest, cursor: Cursor, signal: AbortSignal): Promise<boolean> {
    const { callers, membership, source } = this.#deps;
    const { bytes, digest } = membership.held;
    const { first, end } = cursor;
    const range = { start: pieceRange(bytes, first).start, end: pieceRange(bytes, end - 1).end };
    const read = await source.read(caller, range, signal);
    if (!read.ok) {
      // The credential is still valid, so the read is retried with it.
      if (source.isDelayed?.(caller)) return true;
      callers.refused(caller);
      const { status, message } = read.error;
      const what = { digest, status, message };
      this.#env.log.info("the upstream registry rejected a back-to-source read", what);
      return false;
    }
    this.readFrom.add(caller.registry);
    await cutIntoPieces(read.value, { bytes, first, count: end - first }, (_, content) => {
      return this.#store(cursor, content);
    });
    return false;
  }

  /** Stores the cursor's piece. Throws `overtaken` if another read has taken the next one. */
  async #store(cursor: Cursor, content: Uint8Array): Promise<void> {
    const { membership } = this.#deps;
    await membership.fromSource(cursor.next, content);
    const next = cursor.next + 1;
    // Pieces from members do not end a read: they are scattered, and each would cost a request.
    const isRead = this.#readHere.has(next) && membership.held.have.has(next);
    this.#readHere.add(cursor.next);
    const mustStop = isRead || cursor.isCut || this.#cursors.isReading(next);
    if (next < cursor.end && mustStop) throw overtaken;
    cursor.next = next;
  }

  /**
   * Hashes the pieces of a blob from the co-located registry, whose bytes are already here. It
   * works in steps to leave CPU time for sending, and holds no slot between steps.
   */
  async #takeHeld(cursor: Cursor): Promise<void> {
    const { held, traffic } = this.#deps.membership;
    const buffer = this.#buffer ?? Buffer.allocUnsafeSlow(pieceBytes(held.bytes));
    this.#buffer = null;
    const stepEnd = traffic.source + aheadStepBytes;
    while (cursor.next < cursor.end) {
      const { start, end } = pieceRange(held.bytes, cursor.next);
      await this.#store(cursor, await held.read(start, end, buffer));
      if (this.#isAhead && traffic.source >= stepEnd) break;
    }
    this.#buffer = held.have.isFull ? null : buffer;
  }

  get #isAhead(): boolean {
    const { source, sent } = this.#deps.membership.traffic;
    return source - sent > aheadBytesMax;
  }
}

/** The pieces from `first` up to, but not including, `end`. */
interface Span {
  readonly first: PieceIndex;
  readonly end: PieceIndex;
}
