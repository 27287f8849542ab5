// Collects pulls in memory and writes them every few seconds, or as soon as a buffer fills up.
// Pull times that cannot be written stay in memory. If they are lost all the same, the loss is recorded
// (counters.store.ts), and retention allows for it.

import { type Env, errorMessage, IoError, type Result } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { Client } from "../../access/index.ts";
import {
  type CommitFailure,
  type Loop,
  loop,
  masterKeysOf,
  type Next,
  newestFormat,
  withSnapshot,
} from "../../base/index.ts";
import { addCachePulls, putLostCaches } from "./caches.store.ts";
import {
  checkIn,
  giveUpOn,
  hasCountedPulls,
  listCounters,
  readFlushRequest,
  requestFlush,
} from "./counters.store.ts";
import { EarlyWrites } from "./early-writes.ts";
import { PullBuffer } from "./pull-buffer.store.ts";
import { createPullLog, gatheredMax, loggedTogetherMax } from "./pull-log.ts";
import { addPulls, type RepositoryPulls } from "./pulls.store.ts";
import { type CounterRecord, registryVersion } from "./tables.store.ts";

export interface PulledBy {
  /** Null if the client is anonymous; such a pull is not in the audit log. */
  readonly actor: string | null;
  readonly client?: Client;
  /** Null if the manifest was pulled by digest. */
  readonly tag: Tag | null;
  /** False records the pull in the audit log only, and leaves counts and pull times unchanged. */
  readonly isCounted?: boolean | undefined;
  /** The age of a pull that a cache has served. Such a pull sets the pull time, but is not counted. */
  readonly agoMs?: number | undefined;
  /** The client's address and any ID, if it is an agent, a supernode or a proxy cache. */
  readonly cache?: string | undefined;
  /** The last pulls of the caches that `cache` has lost. They replace those that it reported before. */
  readonly lostMs?: readonly number[] | undefined;
  /** The push time of the tag or digest. */
  readonly pushedMs?: number | undefined;
}

export interface PullCounter {
  /** Hot path. */
  note(repository: RepositoryName, digest: Digest, by: PulledBy | null): void;
  /**
   * A pull calls this right after `note`, and waits for the result before it responds. That is null
   * unless a crash of this process would not yet be detected, or the pull must be written first: its
   * manifest was idle, a buffer is half full, or the last write has begun. A failure is logged. Hot path.
   */
  open(): Promise<void> | null;
  /** Writes the pulls that were noted before the call. A failure is logged. */
  flush(): Promise<void>;
  /**
   * Like `flush`, but throws on a failure. Also waits until every other process has written the pulls
   * that it served before the monotonic time `sinceMs`, or else records their loss.
   */
  flushAll(sinceMs: number): Promise<void>;
  /** After an outage, waits until the caches have had time to report the pulls that they served in it. */
  awaitReports(signal: AbortSignal): Promise<void>;
  /** It writes the remaining pulls when it stops. */
  readonly loop: Loop;
}

export interface PullCounterOptions {
  /** Names this process among those that share the store, and is the same after a restart. */
  readonly instance: string;
  /** The pull times that are held in memory while the store fails. Further ones are recorded as lost. */
  readonly timesMax?: number;
}

const writeMs = 10_000;
/** How often a process looks for a flush request, and how long it has to answer one. */
const pollMs = 2_000;
export const answerMs = 15_000;
const answerPollMs = 200;
/** Two of the intervals at which a cache retries its reports. */
const reportsWaitMs = 20_000;

export function createPullCounter(
  env: Env,
  { store }: { readonly store: Store },
  { instance, timesMax = 200_000 }: PullCounterOptions = { instance: "" },
): PullCounter {
  const log = createPullLog(env, { store });
  const buffer = new PullBuffer(timesMax);
  const writes = new Mutex();
  let record: CounterRecord = {
    instance,
    process: env.random.uuid(),
    writes: 0,
    request: 0,
    version: registryVersion,
    movesRows: true,
    format: newestFormat,
  };
  /** The record as it was last written. */
  let stored: CounterRecord | null = null;
  /** Undefined before the first attempt to write the record, and null after it. */
  let opening: Promise<void> | null | undefined;
  let isStopping = false;
  let isStopped = false;
  /** The monotonic time before which all processes have written their pulls. */
  let flushedAllMs = Number.NEGATIVE_INFINITY;
  /** The monotonic time by which the reports that the last outage has held up have arrived. */
  let reportedMs = Number.NEGATIVE_INFINITY;
  const early = new EarlyWrites(env, (onStart) => orLog(write({ onStart })));

  function noteOutage(): void {
    reportedMs = env.clock.monotonic() + reportsWaitMs;
  }

  async function writeRecord(isLast: boolean): Promise<void> {
    const { dropped } = buffer;
    if (isStopped || (record === stored && dropped === 0 && !isLast)) return;
    isStopped = isLast;
    const isRestart = stored === null && (await withSnapshot(store, hasCountedPulls));
    const lost = await checkIn(store, {
      record: await withMasterKeys(store, record),
      writesBefore: stored?.writes ?? null,
      dropped: dropped === 0 ? null : `registry ${instance} had too many pulls to keep in memory`,
      isLast,
      nowMs: env.clock.now(),
    });
    const reason = committed(lost);
    // A recorded loss already covers the pulls of the outage.
    if (isRestart && reason === null) noteOutage();
    stored = record;
    buffer.dropped -= dropped;
    if (reason !== null) env.log.warn("pull times may have been lost", { reason });
  }

  /** `request` is the number of a flush request that was read before the call. */
  function write({ request = 0, isLast = false, onStart = () => {} } = {}): Promise<void> {
    return writes.run(async () => {
      onStart();
      const pages = buffer.takePages();
      if (pages.length > 0) record = { ...record, writes: record.writes + 1 };
      try {
        await writePages(env, store, buffer, pages);
        await writeCaches(store, buffer, env.clock.now());
        if (request !== 0 && request !== record.request) record = { ...record, request };
        await writeRecord(isLast);
        await log.write();
        early.isStoreFailing = false;
      } catch (error) {
        early.isStoreFailing = true;
        throw error;
      }
    });
  }

  function orLog(writing: Promise<void>): Promise<void> {
    return writing.catch((error: unknown) => {
      if (!isFailureOfStore(error)) throw error;
      env.log.warn("cannot update pull counts", { error: errorMessage(error) });
    });
  }

  function open(): Promise<void> | null {
    if (isStopping) return orLog(write());
    const writing = early.takeWait();
    if (writing !== null) return Promise.all([open(), writing]).then(() => undefined);
    if (opening !== undefined) return opening;
    opening = orLog(writes.run(() => writeRecord(false))).then(() => {
      opening = null;
    });
    return opening;
  }

  let writtenMs = 0;
  async function poll(): Promise<Next> {
    const startMs = env.clock.monotonic();
    // An outage is logged by the next write, not by every poll.
    const request = await withSnapshot(store, readFlushRequest).catch((error: unknown) => {
      if (!isFailureOfStore(error)) throw error;
      noteOutage();
      return 0;
    });
    if (env.clock.monotonic() - startMs > writeMs) noteOutage();
    const isRequested = request !== 0 && request !== stored?.request;
    // The poll that is nearest to the interval writes.
    if (isRequested || env.clock.monotonic() - writtenMs >= writeMs - pollMs / 2) {
      writtenMs = env.clock.monotonic();
      await write({ request });
    }
    return { isStalled: early.isStoreFailing };
  }

  return {
    note(repository, digest, by) {
      const actor = by?.actor ?? null;
      const tag = by?.tag ?? null;
      if (actor !== null) log.note({ repository, digest, actor, tag, client: by?.client });
      if (log.size() >= loggedTogetherMax)
        early.request({ isAwaited: 2 * log.size() > gatheredMax });
      if (by?.isCounted === false) return;
      const pulledMs = Math.max(env.clock.now() - (by?.agoMs ?? 0), 0);
      buffer.add(repository, { digest, pulledMs }, tag, by?.agoMs === undefined ? 1 : 0);
      if (by?.cache !== undefined) buffer.addCache(repository, by.cache, pulledMs);
      if (by?.cache !== undefined && by.lostMs) buffer.setLost(by.cache, by.lostMs);
      if (early.activate(repository, digest, by?.pushedMs) || buffer.isHalfFull())
        early.request({ isAwaited: true });
    },
    open,
    flush: () => orLog(write()),
    async flushAll(sinceMs) {
      if (flushedAllMs < sinceMs) {
        const startMs = env.clock.monotonic();
        await waitForOthers(env, store, instance, () => isStopped);
        flushedAllMs = startMs;
        // Writing the record shows whether the store has lost earlier writes.
        await writes.run(async () => {
          record = { ...record };
        });
      }
      await write();
    },
    async awaitReports(signal) {
      await open();
      while (env.clock.monotonic() < reportedMs) {
        await env.clock.sleep(Math.ceil(reportedMs - env.clock.monotonic()), signal);
      }
      // The other processes may have received reports since their last flush.
      if (flushedAllMs < reportedMs) flushedAllMs = Number.NEGATIVE_INFINITY;
    },
    loop: loop({
      name: "update of pull counts",
      effects: "none",
      everyMs: pollMs,
      delayMs: pollMs,
      async start() {
        await open();
        writtenMs = env.clock.monotonic();
      },
      run: poll,
      stop() {
        isStopping = true;
        return write({ isLast: true });
      },
    }),
  };
}

async function writeCaches(store: Store, buffer: PullBuffer, nowMs: number): Promise<void> {
  await buffer.drainLost((lost) => putLostCaches(store, lost).then(committed));
  await buffer.drainCaches((page) => addCachePulls(store, page, nowMs).then(committed));
}

/** After a failure, the unwritten pages go back to the buffer. */
async function writePages(
  env: Env,
  store: Store,
  buffer: PullBuffer,
  pages: readonly RepositoryPulls[][],
): Promise<void> {
  for (const [index, page] of pages.entries()) {
    let mayBeWritten = false;
    const transact: Store["transact"] = async (body) => {
      const outcome = await store.transact(body);
      mayBeWritten ||= outcome.type === "undetermined";
      return outcome;
    };
    try {
      committed(await addPulls({ transact }, page, env.clock));
    } catch (error) {
      for (const left of pages.slice(index)) buffer.putBack(left, left === page && mayBeWritten);
      throw error;
    }
  }
}

function isFailureOfStore(error: unknown): boolean {
  return error instanceof IoError || error instanceof StoreError;
}

function committed<Value>(result: Result<Value, CommitFailure>): Value {
  if (result.ok) return result.value;
  throw new IoError("busy", `cannot write pull times: the commit was ${result.error.code}`);
}

/** A rotation reads from the records whether every process has the new master key. */
async function withMasterKeys(store: Store, record: CounterRecord): Promise<CounterRecord> {
  const masterKeys = (await masterKeysOf(store).list()).map(({ id }) => id);
  return masterKeys.length === 0 ? record : { ...record, masterKeys };
}

/** Asks the other processes to write their pulls, and gives up on those that do not answer. */
async function waitForOthers(
  env: Env,
  store: Store,
  instance: string,
  isStopped: () => boolean,
): Promise<void> {
  const others = async () =>
    (await withSnapshot(store, listCounters)).filter((each) => each.instance !== instance);
  let late = await others();
  if (late.length === 0) return;
  const request = committed(await requestFlush(store));
  const deadlineMs = env.clock.monotonic() + answerMs;
  while (late.length > 0 && env.clock.monotonic() < deadlineMs) {
    await env.clock.sleep(answerPollMs);
    if (isStopped()) throw new IoError("closed", "the registry is stopping");
    late = (await others()).filter((each) => each.request < request);
  }
  for (const each of late) {
    committed(await giveUpOn(store, each.instance, { request, nowMs: env.clock.now() }));
  }
}
