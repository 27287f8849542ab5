// The supernode's back-to-source fetch. It reads a blob once, from the first missing piece, and
// shares each piece as it arrives. An interrupted read resumes with a range request and the latest
// client's credential. Pieces that members still have, after an eviction, a restart or a failover,
// come from them instead. Pieces that a reader is waiting for are read out of order by further
// requests (wanted-reads.ts), and there is no main read until the whole blob is needed. A slow main
// read gets help from parallel-reads.ts, and read-slots.ts decides when each read may run.

import { type Clock, type Env, errorCode, errorMessage, withAnySignal } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { pieceBytes, pieceRange } from "@sampan/oci/model";
import { type PieceIndex, type PieceRun, PieceSet } from "../../core/index.ts";
import { longestRun } from "../../core/runs.ts";
import type { Membership } from "../../exchange/exchange.ts";
import { isFileCaller, mayExpire } from "../../files/file-caller.ts";
import { SourceWait } from "../../files/waits.ts";
import { piecesPerCall } from "../../hashing/hasher.ts";
import { cutIntoPieces } from "../../source/piece-cutter.ts";
import type { Source } from "../../source/source.ts";
import { isFileId } from "../../wire/file-id.ts";
import { type BlobRequest, sourceWaitMs } from "../../wire/messages.ts";
import type { Callers } from "../access/callers.ts";
import { ParallelReads } from "./parallel-reads.ts";
import { type Cursor, ReadCursors, type Span } from "./read-cursors.ts";
import { ReadSlots, type Slot, type SlotRequest, turnMs } from "./read-slots.ts";
import { type Plan, WantedReads } from "./wanted-reads.ts";

const backoff = { firstMs: 250, maxMs: 30_000, jitter: 0.5 };

/** A piece that takes this long to store shows that the delay is not the source's. */
const storingMsMax = 5_000;

/** If members supply no piece for this long, their pieces are read from the source. */
const membersMs = 2_000;
const pollMs = 200;
/** Maximum member bitfields examined. In a large swarm these cover all available pieces. */
const membersMax = 64;

/**
 * A piece that a running read will reach within this time is not worth another request. A lazy start
 * waits for many pieces in turn, so its delays add up.
 */
const soonMs = { whole: 500, part: 20 };
/** The main read runs through this much that a lazy start has read. Stopping would waste more. */
const rereadBytesMax = 2 * 1024 * 1024;
/** A wanted run of this size at the end of the blob is a resumed pull. */
const resumedBytesMin = 1024 * 1024;

/** A parallel range without data for this long is dropped: the source queues or ignores it. */
const firstByteMs = 3_000;

/** Only the main read is needed to complete the blob. The others may fail without effect. */
type ReadKind = "main" | "wanted" | "parallel";

/** A read that holds a slot. */
interface Turn {
  readonly kind: ReadKind;
  readonly slot: Slot;
  /** Aborts when the swarm closes. */
  readonly closed: AbortSignal;
  /** True once the source has accepted the request. */
  isAccepted: boolean;
}

/** Ends a read that has reached the pieces of another read, or the end of its turn. */
const overtaken = new Error("another read has taken the next piece or the slot");

/** Optional knowledge about the real sources of blobs and files. */
export interface OriginHooks {
  /** Returns true while the origin limit slows down reads, so that more of them would not help. */
  isThrottled(): boolean;
  /** Frees a chunk that has been copied. The sources must not use a chunk after yielding it. */
  release(chunk: Uint8Array): void;
}

/** Limits reads in total and per registry, so a slow registry delays only its own blobs. */
export interface ReadPools {
  readonly bulk: ReadSlots;
  /** For short, urgent reads, which must not queue behind long ones. */
  readonly wanted: ReadSlots;
}

export function createReadPools(clock: Clock): ReadPools {
  return { bulk: new ReadSlots(clock), wanted: new ReadSlots(clock) };
}

export interface SourceFetchDeps {
  readonly source: Source;
  readonly reads: ReadPools;
  readonly membership: Membership;
  readonly callers: Callers;
  readonly origin?: OriginHooks | undefined;
  /** True if the source is known to support range requests. */
  readonly hasRanges: boolean;
  /** Aborts when the swarm closes. */
  readonly signal: AbortSignal;
  /** Stores a piece or a run. Throws IoError `corrupt` if it does not match the registry's hash. */
  store(first: PieceIndex, content: Uint8Array): Promise<void>;
}

export class SourceFetch {
  readonly #env: Env;
  readonly #deps: SourceFetchDeps;
  /** Registries that supplied part of the blob. */
  readonly readFrom = new Set<string>();
  readonly #cursors = new ReadCursors();
  /** Pieces that this supernode has read from the source itself. */
  readonly #readHere: PieceSet;
  readonly wanted: WantedReads;
  #isWhole = false;
  #hasPartReaders = false;
  /** Whether the source supports range requests. Null until a second read needs to know. */
  #ranges: Promise<boolean> | null = null;
  /** True once `#ranges` has resolved to true. */
  #hasRanges = false;
  #isResumeChecked = false;
  /** The number of reads that are waiting for a slot. */
  #queued = 0;
  /** The speed of the latest main read in pieces per millisecond. Null before the first. */
  #pace: number | null = null;
  /** Monotonic time at which the source last supplied a piece, or the swarm opened. */
  #progressAt: number;
  #failures = 0;
  /** The wait that the source announced when the last read failed. No backoff outlasts it. */
  #announcedMs: number | undefined;
  /** Monotonic time at which an announced wait ends, if it is short enough for agents to sit out. */
  #resumesAt = Number.NEGATIVE_INFINITY;
  #receivedBytes = 0;
  /** True if the source rejected the latest request, as after a signed URL has expired. */
  #isRefused = false;
  /** Bytes received from members at the last check, and the monotonic time they last grew. */
  #given = { bytes: 0, at: Number.NEGATIVE_INFINITY };
  #isRunning = false;

  constructor(env: Env, deps: SourceFetchDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#progressAt = env.clock.monotonic();
    this.#readHere = new PieceSet(deps.membership.held.have.length);
    this.#hasRanges = deps.hasRanges || deps.membership.held.proved;
    if (this.#hasRanges) this.#ranges = Promise.resolve(true);
    const wantedDeps = {
      have: deps.membership.held.have,
      mayRead: () => this.#caller !== null && !this.isDelayed,
      plan: (span: Span) => this.#plan(span),
      read: (span: Span) => this.#readWanted(span),
      hasMainRead: () => this.#isWhole,
    };
    this.wanted = new WantedReads(env, wantedDeps, deps.signal);
  }

  /** True once the whole blob is being read. */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  /** True if pieces are missing and the last source read failed. */
  get fails(): boolean {
    if (!this.#isWhole) return this.wanted.fails;
    return this.#failures > 0 && !this.#deps.membership.held.have.isFull;
  }

  /** True if a read is waiting for its turn, for a source that has not failed, or as a registry asked. */
  get isWaiting(): boolean {
    const { have, proved } = this.#deps.membership.held;
    if (have.isFull) return false;
    if (this.fails) return this.#env.clock.monotonic() < this.#resumesAt;
    const sinceMs = this.#env.clock.monotonic() - storingMsMax;
    return this.#queued > 0 || (!proved && this.#cursors.areReceiving(sinceMs));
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

  readAll(): void {
    this.#isWhole = true;
    this.resume();
  }

  /** Starts the reads that are due. Call it again if a piece is lost. */
  resume(): void {
    if (this.#isWhole) this.wanted.start();
    else this.wanted.repair();
    if (!this.#isWhole || this.#isRunning || this.#deps.membership.held.have.isFull) return;
    this.#isRunning = true;
    void this.#run(this.#deps.signal).then(() => {
      this.#isRunning = false;
    });
  }

  /** Reads these pieces ahead of the others. `isPart` if their reader takes no others. */
  prioritize(run: PieceRun, isPart: boolean): void {
    this.#hasPartReaders ||= isPart;
    this.wanted.add(run);
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { callers, membership } = this.#deps;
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
      const before = have.count;
      const failed = await this.#readInSlot("main", caller, lacking, signal);
      if (have.count > before) this.#failures = 0;
      if (!failed) continue;
      this.#failures += 1;
      const waitMs = backoffMs(backoff, this.#failures - 1, this.#env.random.fraction());
      const pauseMs = Math.min(waitMs, this.#announcedMs ?? waitMs);
      // Clients of files, and those whose response has not begun, are told about the wait instead.
      const isMidLayer = have.count > 0 && !isFileId(membership.held.digest);
      const announcedMs = isMidLayer ? (this.#announcedMs ?? 0) : 0;
      this.#resumesAt =
        this.#env.clock.monotonic() + (announcedMs < sourceWaitMs ? announcedMs : 0);
      this.#announcedMs = undefined;
      await this.#env.clock.sleep(pauseMs, signal).catch(() => undefined);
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

  #plan({ first, end }: Span): Plan {
    const isReading = this.#cursors.isReading(first);
    if (!this.#isWhole) return isReading ? "later" : "read";
    if (isReading && this.#cursors.covers(end - 1)) return "leave";
    const withinMs = this.#hasPartReaders ? soonMs.part : soonMs.whole;
    const isSoon = this.#cursors.reachesSoon(first, this.#env.clock.monotonic(), withinMs);
    return isSoon || this.#isLeftToMembers(first) ? "later" : "read";
  }

  async #readWanted(span: Span): Promise<boolean> {
    const { signal } = this.#deps;
    const caller = this.#caller;
    if (caller === null) return true;
    if (!this.#hasRanges && !(await this.#supportsRanges(caller, signal))) return true;
    return await this.#readInSlot("wanted", caller, span, signal);
  }

  #isLeftToMembers(piece: PieceIndex): boolean {
    return this.isGivenByMembers && this.#haveOfMembers().some((pieces) => pieces.has(piece));
  }

  /** A source without ranges would send everything before the wanted piece a second time. */
  #supportsRanges(caller: BlobRequest, signal: AbortSignal): Promise<boolean> {
    const unknown = (): boolean => {
      this.#ranges = null;
      return false;
    };
    this.#ranges ??= this.#deps.source.find(caller, signal).then((found) => {
      if (!found.ok) return unknown();
      this.#hasRanges = found.value.ranges;
      return this.#hasRanges;
    }, unknown);
    return this.#ranges;
  }

  /** Returns true if a stopped read could continue. The first call begins to find out. */
  #canResume(caller: BlobRequest, signal: AbortSignal): boolean {
    if (this.#isRefused || (isFileCaller(caller) && mayExpire(caller))) return false;
    if (!this.#isResumeChecked) void this.#supportsRanges(caller, signal);
    this.#isResumeChecked = true;
    return this.#hasRanges;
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

  /** If a slot is free, the read claims its pieces synchronously, so no other read chooses them. */
  async #readInSlot(
    kind: ReadKind,
    caller: BlobRequest,
    span: Span,
    signal: AbortSignal,
  ): Promise<boolean> {
    const slots = kind === "wanted" ? this.#deps.reads.wanted : this.#deps.reads.bulk;
    const { held } = this.#deps.membership;
    const resumed = kind === "main" && this.#pace !== null;
    const request: SlotRequest = {
      host: caller.registry.toLowerCase(),
      repository: caller.repository,
      kind: kind === "parallel" ? kind : resumed ? "resumed" : "new",
      bytesLeft: () =>
        Math.min(span.end - span.first, held.have.length - held.have.count) *
        pieceBytes(held.bytes),
      // A wanted read that is stopped would come back as a new one, and stop another.
      canResume: () => kind === "main" && this.#canResume(caller, signal),
    };
    const acquired = slots.acquire(request, signal);
    this.#queued++;
    const slot = acquired instanceof Promise ? await acquired : acquired;
    this.#queued--;
    if (slot === null) return false;
    const { first, end } = kind === "parallel" ? span : this.#missingFrom(span);
    // A read that is stopped wastes its bytes in flight, so it asks only for what fits in its turn.
    const isShort = resumed && slots.isContended(request.host) && request.canResume();
    const count = isShort && this.#pace ? Math.ceil((this.#pace * turnMs) / 2) : end - first;
    const turn = { kind, slot, closed: signal, isAccepted: false };
    try {
      return await withAnySignal([signal, slot.taken], (either) => {
        return this.#read(turn, { first, end: Math.min(end, first + count) }, either);
      });
    } finally {
      slot.release();
    }
  }

  /** Reads one run of missing pieces. Returns true if the read failed. */
  async #read(turn: Turn, { first, end }: Span, signal: AbortSignal): Promise<boolean> {
    const { kind } = turn;
    const { held } = this.#deps.membership;
    const caller = this.#caller;
    if (caller === null || signal.aborted || first === end) return false;
    const cursor = this.#cursors.open(first, end, this.#env.clock.monotonic());
    // A read that is stopped wastes its bytes in flight, which are fewest just after it began.
    const tailBytes = held.bytes - pieceRange(held.bytes, first).start;
    const isResumed = end === held.have.length && tailBytes >= resumedBytesMin;
    // A file's URL may have expired by the time that the stopped read continues.
    if (isResumed && kind !== "parallel" && !isFileId(held.digest)) this.#cursors.cutBefore(cursor);
    const ended = new AbortController();
    try {
      if (kind === "parallel") return await this.#readParallel(turn, caller, cursor, signal);
      if (kind === "main" && !held.proved) {
        void this.#parallelReads(caller, cursor, turn.closed, ended.signal).run();
      }
      if (!held.proved) return await this.#readUpstream(turn, caller, cursor, signal);
      await this.#takeHeld(turn, cursor, signal);
      return false;
    } catch (error) {
      if (signal.aborted || error === overtaken) return false;
      if (error instanceof SourceWait) this.#announcedMs = error.retryAfterMs;
      const what = { digest: held.digest, registry: caller.registry, error: errorMessage(error) };
      const level = kind === "parallel" ? "debug" : "warn";
      this.#env.log[level]("back-to-source read was interrupted; will retry", what);
      // A pause in the body is retried at once. It would not end sooner if every agent asked too.
      const isPause = kind === "main" && turn.isAccepted && errorCode(error) === "stalled";
      return !isPause || this.#env.clock.monotonic() - this.#progressAt >= sourceWaitMs;
    } finally {
      const tookMs = this.#env.clock.monotonic() - cursor.startedMs;
      if (kind === "main") this.#pace = Math.max(cursor.next - first, 1) / Math.max(tookMs, 1_000);
      ended.abort();
      this.#cursors.close(cursor);
    }
  }

  #parallelReads(
    caller: BlobRequest,
    main: Cursor,
    signal: AbortSignal,
    ended: AbortSignal,
  ): ParallelReads {
    const { membership, origin, reads } = this.#deps;
    const registry = caller.registry.toLowerCase();
    const isBarred = (): boolean => {
      const isGone = signal.aborted || this.#caller === null;
      return isGone || this.isDelayed || this.isGivenByMembers || origin?.isThrottled() === true;
    };
    const deps = {
      main,
      cursors: this.#cursors,
      pieceBytes: pieceBytes(membership.held.bytes),
      receivedBytes: () => this.#receivedBytes,
      isFree: (piece: PieceIndex) => this.#isLeftTo(main, piece),
      supportsRanges: () => this.#supportsRanges(caller, signal),
      hasRoom: () => reads.bulk.hasRoomForParallel(registry) && !isBarred(),
      read: async (span: Span) => !(await this.#readInSlot("parallel", caller, span, signal)),
    };
    return new ParallelReads(this.#env.clock, deps, ended);
  }

  /** Returns true if the piece is missing and no other read will reach it. */
  #isLeftTo(cursor: Cursor, piece: PieceIndex): boolean {
    return !this.#deps.membership.held.have.has(piece) && !this.#cursors.covers(piece, cursor);
  }

  async #readParallel(
    turn: Turn,
    caller: BlobRequest,
    cursor: Cursor,
    signal: AbortSignal,
  ): Promise<boolean> {
    const late = new AbortController();
    const timer = this.#env.clock.timer(firstByteMs, () => {
      if (cursor.receivedBytes === 0) late.abort();
    });
    return await withAnySignal([signal, late.signal], (either) => {
      return this.#readUpstream(turn, caller, cursor, either);
    }).finally(() => timer.cancel());
  }

  /** Returns true if the source asked for a delay, or rejected a read other than the main one. */
  async #readUpstream(
    turn: Turn,
    caller: BlobRequest,
    cursor: Cursor,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { callers, membership, source } = this.#deps;
    const { bytes, digest } = membership.held;
    const { first, end } = cursor;
    const range = { start: pieceRange(bytes, first).start, end: pieceRange(bytes, end - 1).end };
    const read = await source.read(caller, range, signal);
    this.#isRefused = !read.ok && read.error.status < 429;
    if (!read.ok) {
      if (turn.kind !== "main") {
        if (!this.#isWhole && this.#isRefused) callers.refused(caller);
        return true;
      }
      // The credential is still valid, so the read is retried with it.
      this.#announcedMs = read.error.retryAfterMs;
      if (this.#announcedMs !== undefined || source.isDelayed?.(caller)) return true;
      callers.refused(caller);
      const { status, message } = read.error;
      const what = { digest, status, message };
      this.#env.log.info("the upstream registry rejected a back-to-source read", what);
      return false;
    }
    turn.isAccepted = true;
    this.readFrom.add(caller.registry);
    const onChunk = (chunk: Uint8Array): void => {
      cursor.receivedBytes += chunk.length;
      this.#receivedBytes += chunk.length;
      this.#deps.origin?.release(chunk);
    };
    const mayJoin = (piece: PieceIndex): boolean => this.#mayJoin(cursor, piece);
    const countMax = longestRun(pieceBytes(bytes));
    const gather = turn.kind === "wanted" ? undefined : { env: this.#env, countMax, mayJoin };
    await cutIntoPieces(
      read.value,
      { bytes, first, count: end - first, onChunk, gather },
      async (_, content) => {
        await this.#store(cursor, content);
        this.#progressAt = this.#env.clock.monotonic();
        if (turn.kind === "main") this.#failures = 0;
        if (cursor.next < end && turn.slot.isTurnOver()) throw overtaken;
      },
    );
    return false;
  }

  /** Returns true if the piece may be stored in one run with those before it. */
  #mayJoin(cursor: Cursor, piece: PieceIndex): boolean {
    return !this.#hasPartReaders && !cursor.isCut && !this.#isTaken(piece);
  }

  /** Stores pieces from the cursor on. Throws `overtaken` if another read has taken the next one. */
  async #store(cursor: Cursor, content: Uint8Array): Promise<void> {
    const { membership } = this.#deps;
    cursor.storingSince = this.#env.clock.monotonic();
    await this.#deps.store(cursor.next, content);
    cursor.storingMs += this.#env.clock.monotonic() - cursor.storingSince;
    cursor.storingSince = null;
    const next = cursor.next + Math.ceil(content.length / pieceBytes(membership.held.bytes));
    // Pieces from members do not end a read: they are scattered, and each would cost a request.
    const isRead = this.#readHere.has(next) && membership.held.have.has(next);
    for (let piece = cursor.next; piece < next; piece++) this.#readHere.add(piece);
    const isTaken = isRead || this.#cursors.isReading(next);
    cursor.next = next - 1;
    const mustStop = cursor.isCut || (isTaken && !this.#isWorthRereading(cursor));
    if (next < cursor.end && mustStop && !this.#isIrreplaceable(cursor)) throw overtaken;
    cursor.next = next;
  }

  /** Returns true if the pieces after the cursor's were read for a range, and missing ones follow soon. */
  #isWorthRereading(cursor: Cursor): boolean {
    const { bytes, proved } = this.#deps.membership.held;
    if (!this.#hasPartReaders || proved) return false;
    const count = Math.ceil(rereadBytesMax / pieceBytes(bytes));
    const end = Math.min(cursor.next + 2 + count, cursor.end);
    for (let piece = cursor.next + 1; piece < end; piece++) {
      if (this.#isLeftTo(cursor, piece)) return true;
    }
    return false;
  }

  /** Returns true if the read must run through other reads' pieces to reach missing ones. */
  #isIrreplaceable(cursor: Cursor): boolean {
    if (!this.#isRefused) return false;
    for (let piece = cursor.next + 1; piece < cursor.end; piece++) {
      if (this.#isLeftTo(cursor, piece)) return true;
    }
    return false;
  }

  /** Hashes the pieces of a blob from the co-located registry, which has no list for it yet. */
  async #takeHeld({ slot }: Turn, cursor: Cursor, signal: AbortSignal): Promise<void> {
    const { held } = this.#deps.membership;
    const size = pieceBytes(held.bytes);
    const countMax = Math.min(piecesPerCall(held.bytes), cursor.end - cursor.next);
    const buffer = Buffer.allocUnsafeSlow(countMax * size);
    while (cursor.next < cursor.end) {
      const lastMax = Math.min(cursor.next + countMax, cursor.end) - 1;
      let last = cursor.next;
      while (last < lastMax && this.#mayJoin(cursor, last + 1)) last++;
      const { end } = pieceRange(held.bytes, last);
      await this.#store(cursor, await held.read(cursor.next * size, end, buffer));
      if (signal.aborted || slot.isTurnOver()) return;
    }
  }
}
