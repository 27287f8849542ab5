// Appends to one log. A failed write is repeated in place, and the caller reads no changes meanwhile, so
// the writer holds one segment at most.

import { type Env, errorCode, errorMessage } from "@sampan/env";
import { chunkTargetBytes } from "../chunks.ts";
import type { Destination } from "../destinations/destination.ts";
import { deriveKeys, type Keys, saltBytes } from "../encryption.ts";
import { encodeEnd, encodeItem } from "../items.ts";
import type { Lock } from "../locks.ts";
import {
  type Base,
  type Head,
  headPath,
  later,
  listLogIds,
  readHead,
  type TimeRange,
  unlockHead,
  witnessPath,
} from "./head.ts";
import { mergeRanges } from "./ranges.ts";
import { deletionsVersion, seal } from "./sealed-file.ts";
import {
  encodeRangeDeletion,
  encodeVersion,
  findFirstSegment,
  type SegmentFields,
  segmentPath,
  type Version,
} from "./segments.ts";
import type {
  Broken,
  LogChange,
  LogPosition,
  LogSource,
  RangeDeletion,
  Restarted,
} from "./source.ts";

/** The limit of a head's lists together. A log that reaches it ends, and another starts. */
const headEntriesMax = 10_000;

export interface WriterDeps {
  readonly source: LogSource;
  readonly destination: Destination;
  readonly lock: Lock;
  /** Repeats the operation until it succeeds, the lock is lost or the backup stops. */
  retry<Value>(operation: () => Promise<Value>): Promise<Value>;
}

/** A complete backup with the log's passphrase. */
export interface FullBackup extends Pick<Base, "id" | "timestamp" | "from"> {
  /** The backup was complete before this timestamp. */
  readonly seenAt: bigint;
}

/** Opens the destination's newest log. Returns null if there is none. */
export async function resumeLog(
  env: Env,
  deps: WriterDeps,
  passphrase: string | null,
): Promise<LogWriter | Broken | null> {
  const id = (await listLogIds(deps.destination)).at(-1);
  if (id === undefined) return null;
  const stored = await readHead(deps.destination, id);
  if (stored.head === null) return { type: "broken", cause: stored.problem };
  try {
    const { keys } = await unlockHead(stored, passphrase);
    return new LogWriter(env, deps, withNewRun(stored.head, await deps.source.now()), keys);
  } catch (error) {
    if (errorCode(error) !== "passphrase" && errorCode(error) !== "corrupt") throw error;
    return { type: "broken", cause: errorMessage(error) };
  }
}

/** The log appears in the destination with its first commit. */
export async function beginLog(
  env: Env,
  deps: WriterDeps,
  passphrase: string | null,
): Promise<LogWriter> {
  const salt = Buffer.from(env.random.bytes(saltBytes));
  const keys = passphrase === null ? null : await deriveKeys(passphrase, salt);
  const replaced = (await listLogIds(deps.destination)).at(-1) ?? null;
  const start = await deps.source.now();
  // The timestamps of a source that was put back in time may be lower than before.
  const id = later(start, (replaced ?? 0n) + 1n);
  await deps.source.begin({ id, run: start, checkpoint: start }, replaced);
  const encryption = keys && { salt: salt.toString("hex"), check: keys.check };
  const empty = { segments: 0, highest: 0n, runs: [], bases: [], wrongClock: [], gaps: [] };
  const head = { version: 1, id, start, checkpoint: start, ...empty, encryption };
  return new LogWriter(env, deps, withNewRun(head, start), keys);
}

/** Calls must not overlap. After one has thrown, the log must be opened again. */
export class LogWriter {
  readonly #env: Env;
  readonly #deps: WriterDeps;
  readonly #keys: Keys | null;
  /** The head as of the last commit. */
  #committed: Head;
  /** Its checkpoint and bases are stored. It also counts the segments since the last commit. */
  #head: Head;
  #pending = { frames: [] as Buffer[], bytes: 0, highest: 0n };
  #hasWitness = false;

  constructor(env: Env, deps: WriterDeps, head: Head, keys: Keys | null) {
    this.#env = env;
    this.#deps = deps;
    this.#keys = keys;
    this.#committed = head;
    this.#head = head;
  }

  get head(): Head {
    return this.#head;
  }

  get position(): LogPosition {
    const { id, runs, checkpoint } = this.#head;
    return { id, run: runs.at(-1)?.id ?? 0n, checkpoint };
  }

  /** True if a change has arrived that is above the checkpoint. */
  get hasChanges(): boolean {
    return later(this.#head.highest, this.#pending.highest) > this.#head.checkpoint;
  }

  async add(changes: readonly LogChange[]): Promise<void> {
    for (const change of changes) {
      if (change.timestamp <= this.#head.checkpoint) continue;
      if (this.#push(encodeVersion(change), change.timestamp))
        await this.#writeSegment(this.#head.checkpoint);
    }
  }

  async addDeletion(deletion: RangeDeletion): Promise<void> {
    if (deletion.timestamp <= this.#head.checkpoint) return;
    this.#head = { ...this.#head, version: deletionsVersion };
    if (this.#push(encodeRangeDeletion(deletion), deletion.timestamp))
      await this.#writeSegment(this.#head.checkpoint);
  }

  addGap(gap: TimeRange): void {
    const gaps = mergeRanges([...this.#head.gaps, gap]);
    this.#head = { ...this.#head, version: deletionsVersion, gaps };
  }

  /** Returns true if the segment is full. */
  #push(version: Version, timestamp: bigint): boolean {
    const frame = encodeItem(version);
    const pending = this.#pending;
    pending.frames.push(frame);
    pending.bytes += frame.length;
    pending.highest = later(pending.highest, timestamp);
    return pending.bytes >= chunkTargetBytes;
  }

  /**
   * Moves the checkpoint, unless the log is broken. If the source has restarted, it begins a new run
   * instead, which needs all changes above the old checkpoint again.
   */
  async commit(
    checkpoint: bigint,
    backups: readonly FullBackup[],
  ): Promise<Broken | Restarted | null> {
    const { source, destination, lock, retry } = this.#deps;
    const state = await retry(() => source.confirm(this.position, checkpoint));
    if (state.type === "broken") return state;
    if (state.type === "restarted") {
      this.#head = withNewRun(this.#committed, await retry(() => source.now()));
      this.#pending = { frames: [], bytes: 0, highest: 0n };
      return state;
    }
    if (this.#pending.bytes > 0) await this.#writeSegment(checkpoint);
    const bases = await retry(() => this.#basesOf(backups, checkpoint));
    const marked = withWrongClock(this.#head, state.overtakenClock, checkpoint);
    const head = withoutUnused({ ...marked, checkpoint, bases });
    if (
      head.bases.length + head.runs.length + head.wrongClock.length + head.gaps.length >
      headEntriesMax
    ) {
      return {
        type: "broken",
        cause: `the log has over ${headEntriesMax} backups, restarts and gaps`,
      };
    }
    await retry(() => lock.confirm());
    await this.#write(headPath(head.id), head, state.description);
    this.#committed = head;
    this.#head = head;
    if (!this.#hasWitness)
      await retry(() => destination.write(witnessPath(head.id), new Uint8Array()));
    this.#hasWitness = true;
    return null;
  }

  async #basesOf(backups: readonly FullBackup[], checkpoint: bigint): Promise<Base[]> {
    const log = { destination: this.#deps.destination, head: this.#head };
    const known = new Map(log.head.bases.map((base) => [base.id, base]));
    const bases: Base[] = [];
    for (const { id, timestamp, from, seenAt } of backups) {
      // Until the log is past its end, a backup may have met a change that is about to break the log.
      if (seenAt > checkpoint && !known.has(id)) continue;
      bases.push(
        known.get(id) ?? {
          id,
          timestamp,
          from,
          firstSegment: await findFirstSegment(log, timestamp),
        },
      );
    }
    return bases;
  }

  async #writeSegment(through: bigint): Promise<void> {
    const { frames, highest } = this.#pending;
    const head = this.#head;
    const segments = head.segments + 1;
    const fields: SegmentFields = { through, highestBefore: head.highest };
    const payload = Buffer.concat([...frames, encodeEnd(frames.length)]);
    await this.#write(segmentPath(head, segments), { version: head.version, ...fields }, payload);
    this.#head = { ...head, segments, highest: later(head.highest, highest) };
    this.#pending = { frames: [], bytes: 0, highest: 0n };
  }

  async #write(path: string, fields: object, payload: Uint8Array): Promise<void> {
    const { destination, retry } = this.#deps;
    const bytes = await seal(this.#env, { path, fields, payload }, this.#keys);
    await retry(async () => {
      await destination.write(path, bytes);
      await destination.sync(path);
    });
  }
}

/** The source may have gone back in time, so no change or backup above the checkpoint is trusted. */
function withNewRun(head: Head, now: bigint): Head {
  const id = later(now, (head.runs.at(-1)?.id ?? 0n) + 1n);
  const ended = head.runs
    .filter(({ firstSegment }) => firstSegment <= head.segments)
    .map((run) => ({ ...run, end: run.end ?? head.checkpoint }));
  return {
    ...head,
    start: now,
    runs: [...ended, { id, firstSegment: head.segments + 1, end: null }],
  };
}

/** A leap may be noticed only once the clock is corrected, when the checkpoint has leapt too. */
function withWrongClock(head: Head, clock: bigint | null, to: bigint): Head {
  if (clock === null) return head;
  const from = clock < head.checkpoint ? clock : head.checkpoint;
  return { ...head, wrongClock: mergeRanges([...head.wrongClock, { from, to }]) };
}

/** Leaves out what is older than every base. */
function withoutUnused(head: Head): Head {
  if (head.bases.length === 0) return head;
  const first = Math.min(...head.bases.map(({ firstSegment }) => firstSegment));
  const runAt = head.runs.findLastIndex(({ firstSegment }) => firstSegment <= first);
  const isUsed = ({ to }: TimeRange) => head.bases.some(({ timestamp }) => to >= timestamp);
  const runs = head.runs.slice(Math.max(runAt, 0));
  return {
    ...head,
    runs,
    wrongClock: head.wrongClock.filter(isUsed),
    gaps: head.gaps.filter(isUsed),
  };
}
