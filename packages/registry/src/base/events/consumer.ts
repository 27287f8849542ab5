// Event consumers: features react to the event log through a named, durable cursor. A handler's
// writes commit in the transaction that moves its cursor, so each event takes effect exactly once.
// Every process runs every consumer. No lease is needed, because two processes that handle the same
// events conflict on the cursor. The cursors of handlers that wrote nothing move in one shared commit.
// If a damaged record fails the event of a project, only that project waits (waiting-projects.ts).

import type { Env } from "@sampan/env";
import { errorMessage } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { type Entry, type Reader, type Store, StoreError, type Transaction } from "@sampan/kv/txn";
import { type Loop, loop, type Next } from "../meta/loop.ts";
import { LoopRunner } from "../meta/loop-runner.ts";
import { isUnreadable } from "../meta/record-bytes.ts";
import { scanPages } from "../meta/scan-pages.ts";
import { oneSnapshot, withSnapshot } from "../meta/snapshot.ts";
import type { Table } from "../meta/table.ts";
import { createCursor, cursors, type Position } from "./cursors.ts";
import type { LogEvent } from "./event.ts";
import { projectOfEvent } from "./event-index.ts";
import type { EventConsumer } from "./handler.ts";
import { readHead } from "./log.ts";
import { causeOfGap, hasGap, readSpan, type Span, slice } from "./span.ts";
import { catchUp, startWaiting } from "./waiting-projects.ts";

export type { EventConsumer };

/**
 * Consumers that come and go, such as one for each policy. The feature calls `createCursor` and
 * `cursors.delete` in the transactions that create and delete them.
 */
export interface EventConsumerGroup {
  /** Returns the current members. It is called rarely while there are no new events. */
  list(reader: Reader): Promise<readonly EventConsumer[]>;
}

/** A group with a member for each record that needs one. A damaged record stops only its own member. */
export function consumersOfTable<Id, Value>(
  table: Table<Id, Value>,
  cursorName: (id: Id) => string,
  consumerOf: (record: Value) => EventConsumer | null,
): EventConsumerGroup {
  function memberOf({ key, value }: Entry): EventConsumer | [] {
    try {
      return consumerOf(table.decode(value)) ?? [];
    } catch (error) {
      return stalled(cursorName(table.idOf(key)), error);
    }
  }
  return {
    async list(reader) {
      const members: EventConsumer[] = [];
      for await (const page of scanPages(oneSnapshot(reader), table.range(), { limit: 1_000 })) {
        members.push(...page.flatMap(memberOf));
      }
      return members;
    },
  };
}

/** Fails at every event, so that its cursor stays and the log and the health check name it. */
function stalled(name: string, error: unknown): EventConsumer {
  // The new error is not that of an unreadable record, so no project is set aside.
  const fail = () => Promise.reject(new Error(errorMessage(error)));
  return { name, wants: () => true, handle: fail, resynchronise: fail };
}

export interface EventConsumersDeps {
  readonly store: Store;
  readonly consumers: readonly (EventConsumer | EventConsumerGroup)[];
  /** Called after a handler's writes have committed, for example to wake the job worker. */
  readonly onHandled?: () => void;
}

export interface EventConsumers {
  /**
   * Creates missing cursors at the end of the log, retrying until the signal is aborted. Await it
   * before `loop` and before the sequencer starts, so that the first events are not missed.
   */
  register(signal: AbortSignal, runner?: LoopRunner): Promise<void>;
  readonly loop: Loop;
  /** Reports that the log has grown, so that the loop need not wait for its next poll. */
  wake(): void;
}

export const batchEventsMax = 100;
/** The process that sequences events is woken at once, so this poll is only a fallback. */
const pollMs = 2_000;
/** How long the stored cursor may stay behind events that the consumer does not want. */
const flushMs = 2_000;
const flushedTogetherMax = 64;
/** Fewer than the attempts of a transaction, so all commit even if they all conflict. */
const handlersTogetherMax = 6;
/** A cursor that was created while the log grew starts behind it, and is found within this time. */
const recheckMs = 30_000;
const backoff = { firstMs: 250, maxMs: 30_000 };

/** What this process knows about one consumer. */
interface Progress {
  /** No event up to this one still needs handling. */
  seq: number;
  /** When `seq` must be stored, on the monotonic clock; null if it is stored already. */
  flushAtMs: number | null;
  batchEvents: number;
  failures: number;
  retryAtMs: number;
  /** Whether the handler wrote anything for its last batch. */
  hasWritten: boolean;
  /** When the events of the waiting projects are tried again. */
  catchUpAtMs: number;
}

interface Cursor {
  readonly consumer: EventConsumer;
  readonly stored: Position | null;
}

interface Work {
  readonly consumer: EventConsumer;
  readonly progress: Progress;
  readonly span: Span;
}

export function createEventConsumers(env: Env, deps: EventConsumersDeps): EventConsumers {
  return new ConsumerLoop(env, deps);
}

class ConsumerLoop implements EventConsumers {
  private readonly env: Env;
  private readonly deps: EventConsumersDeps;
  private progress = new Map<string, Progress>();
  /** Until `untilMs`, every stored cursor is assumed to have reached event `seq`. */
  private settled = { seq: 0, untilMs: 0 };
  readonly loop = loop({
    name: "event handling",
    effects: "none",
    everyMs: pollMs,
    run: async () => ({ waitMs: await this.poll() }),
  });

  constructor(env: Env, deps: EventConsumersDeps) {
    this.env = env;
    this.deps = deps;
  }

  async register(signal: AbortSignal, runner = new LoopRunner(this.env)): Promise<void> {
    const names = this.deps.consumers.flatMap((each) => ("name" in each ? [each.name] : []));
    if (names.length === 0) return;
    const run = async (): Promise<Next> => {
      const { type } = await this.deps.store.transact(async (transaction) => {
        for (const name of names) await createCursor(transaction, name);
      });
      return type === "committed" ? { waitMs: Number.POSITIVE_INFINITY } : { isStalled: true };
    };
    await runner.run(
      [loop({ name: "event registration", effects: "none", everyMs: pollMs, run })],
      signal,
    );
  }

  wake(): void {
    this.settled = { seq: 0, untilMs: 0 };
    this.loop.wake();
  }

  /** Advances each consumer by one batch. Returns the time to wait before the next poll. */
  private async poll(): Promise<number> {
    if (this.deps.consumers.length === 0) return Number.POSITIVE_INFINITY;
    const found = await withSnapshot(this.deps.store, async (snapshot) => {
      const { seq, untilMs } = this.settled;
      const mayBeIdle = this.env.clock.monotonic() < untilMs;
      const [{ seq: head }, read] = await Promise.all([
        readHead(snapshot),
        mayBeIdle ? null : readCursors(snapshot, this.deps.consumers),
      ]);
      if (mayBeIdle && head === seq) return null;
      const members = read ?? (await readCursors(snapshot, this.deps.consumers));
      return { head, members, work: await this.readWork(snapshot, head, members) };
    });
    if (found === null) return pollMs;
    // Handlers that only read share their round trips. Those that write take turns, because they
    // would conflict on the numbers of jobs.
    const advance = (work: Work) => this.advance(work.consumer, work.progress, work.span);
    const writing = found.work.filter(({ progress }) => progress.hasWritten);
    const reading = found.work.filter(({ progress }) => !progress.hasWritten);
    await forEachConcurrently(reading, handlersTogetherMax, advance);
    for (const work of writing) await advance(work);
    await this.flush();
    const catchUpTimes = await this.catchUp(found.members);
    const nowMs = this.env.clock.monotonic();
    const dueTimes = [...this.progress.values()].flatMap(({ seq, flushAtMs, retryAtMs }) => {
      const dueMs = seq < found.head ? nowMs : flushAtMs;
      return dueMs === null ? [] : [Math.max(dueMs, retryAtMs)];
    });
    dueTimes.push(...catchUpTimes);
    if (dueTimes.length === 0) this.settled = { seq: found.head, untilMs: nowMs + recheckMs };
    return Math.min(pollMs, ...dueTimes.map((dueMs) => dueMs - nowMs));
  }

  /** Reads the next events of each consumer. Consumers at the same position share one read. */
  private async readWork(reader: Reader, head: number, members: readonly Cursor[]) {
    const current = new Map<string, Progress>();
    const spans = new Map<number, Span>();
    const work: Work[] = [];
    for (const { consumer, stored } of members) {
      if (stored === null) continue;
      const progress = this.progress.get(consumer.name) ?? progressAt(stored.seq);
      if (stored.seq >= progress.seq) {
        progress.seq = stored.seq;
        progress.flushAtMs = null;
      }
      current.set(consumer.name, progress);
      if (stored.seq === head || progress.retryAtMs > this.env.clock.monotonic()) continue;
      const span = spans.get(progress.seq) ?? (await readSpan(reader, progress.seq, head));
      spans.set(progress.seq, span);
      work.push({ consumer, progress, span });
    }
    this.progress = current;
    return work;
  }

  /** A failure delays only this consumer. */
  private async advance(consumer: EventConsumer, progress: Progress, page: Span): Promise<void> {
    const nowMs = this.env.clock.monotonic();
    let batchEvents = Math.min(progress.batchEvents, consumer.batchEventsMax ?? batchEventsMax);
    let wanted: readonly LogEvent[] = [];
    try {
      wanted = page.events.filter((event) => consumer.wants(event));
      batchEvents = Math.min(batchEvents, wanted.length);
      const firstLeft = wanted[batchEvents];
      const span = firstLeft === undefined ? page : slice(page, page.after, firstLeft.seq - 1);
      if (wanted.length === 0 && !hasGap(span)) {
        progress.seq = span.last;
        progress.flushAtMs ??= nowMs + flushMs;
        return;
      }
      const outcome = await this.deps.store.transact((transaction) =>
        consume(transaction, consumer, span),
      );
      if (outcome.type !== "committed") {
        // The stored cursor will show whether this or another process handled the events.
        progress.retryAtMs = this.env.clock.monotonic() + backoff.firstMs;
        return;
      }
      progress.seq = span.last;
      progress.flushAtMs = outcome.value === "unchanged" ? nowMs : null;
      progress.hasWritten = outcome.value === "handled" || outcome.value === "gap";
      progress.failures = 0;
      progress.batchEvents = Math.min(batchEventsMax, progress.batchEvents * 2);
      if (outcome.value === "gap") {
        this.env.log.warn("events were purged before a consumer read them", {
          consumer: consumer.name,
        });
      }
      if (outcome.value === "nothing") return;
      consumer.onCommitted?.();
      if (outcome.value !== "unchanged") this.deps.onHandled?.();
    } catch (error) {
      const isTooLarge = error instanceof StoreError && error.code === "too-large";
      if ((isTooLarge || isUnreadable(error)) && batchEvents > 1) {
        // Waiting would not help, and would delay all later events.
        progress.batchEvents = batchEvents >> 1;
        return;
      }
      this.env.log.warn("an event consumer failed and will retry", {
        consumer: consumer.name,
        after: progress.seq,
        error: errorMessage(error),
      });
      progress.batchEvents = Math.max(1, progress.batchEvents >> 1);
      progress.retryAtMs = this.env.clock.monotonic() + backoffMs(backoff, progress.failures++);
      const [failed] = wanted;
      if (failed === undefined || !isUnreadable(error)) return;
      await this.deps.store.transact((at) => startWaiting(at, consumer.name, failed));
      progress.catchUpAtMs = nowMs + recheckMs;
    }
  }

  /** Tries the next events of each waiting project. Returns the times of the next attempts. */
  private async catchUp(members: readonly Cursor[]): Promise<number[]> {
    const { clock, log } = this.env;
    const dueTimes: number[] = [];
    for (const { consumer, stored } of members) {
      const progress = this.progress.get(consumer.name);
      if (progress === undefined || stored?.waiting === undefined) continue;
      if (progress.catchUpAtMs <= clock.monotonic()) {
        progress.catchUpAtMs = clock.monotonic() + recheckMs;
        for (const { project } of stored.waiting) {
          try {
            const outcome = await this.deps.store.transact((at) => catchUp(at, consumer, project));
            if (outcome.type !== "committed" || !outcome.value) continue;
            progress.catchUpAtMs = 0;
            consumer.onCommitted?.();
            this.deps.onHandled?.();
          } catch (error) {
            const fields = { consumer: consumer.name, project, error: errorMessage(error) };
            log.warn("an event consumer failed and will retry", fields);
          }
        }
      }
      dueTimes.push(progress.catchUpAtMs);
    }
    return dueTimes;
  }

  /** If one cursor is due to be stored, stores all that are behind. */
  private async flush(): Promise<void> {
    const nowMs = this.env.clock.monotonic();
    const behind = [...this.progress].filter(([, { flushAtMs }]) => flushAtMs !== null);
    if (!behind.some(([, { flushAtMs }]) => (flushAtMs ?? nowMs) <= nowMs)) return;
    while (behind.length > 0) {
      const page = behind.splice(0, flushedTogetherMax);
      const outcome = await this.deps.store.transact(async (transaction) => {
        const found = await cursors.readable.getMany(
          transaction,
          page.map(([name]) => name),
        );
        for (const [index, [name, { seq }]] of page.entries()) {
          const stored = found[index];
          if (stored && stored.seq < seq) cursors.put(transaction, name, { ...stored, seq });
        }
      });
      const flushAtMs = outcome.type === "committed" ? null : nowMs + backoff.firstMs;
      for (const [, progress] of page) progress.flushAtMs = flushAtMs;
    }
  }
}

export async function readCursors(
  reader: Reader,
  consumers: EventConsumersDeps["consumers"],
): Promise<Cursor[]> {
  const groups = await Promise.all(
    consumers.map(async (each) => {
      const members = "name" in each ? [each] : await each.list(reader);
      return Promise.all(
        members.map(async (consumer) => {
          try {
            return { consumer, stored: await cursors.get(reader, consumer.name) };
          } catch (error) {
            if (!isUnreadable(error)) throw error;
            return { consumer: stalled(consumer.name, error), stored: { seq: 0 } };
          }
        }),
      );
    }),
  );
  return groups.flat();
}

function progressAt(seq: number): Progress {
  return {
    seq,
    flushAtMs: null,
    batchEvents: batchEventsMax,
    failures: 0,
    retryAtMs: 0,
    hasWritten: false,
    catchUpAtMs: 0,
  };
}

/** Handles the part of the span that no other process has handled, and moves the cursor with any writes. */
async function consume(
  transaction: Transaction,
  consumer: EventConsumer,
  span: Span,
): Promise<"nothing" | "unchanged" | "handled" | "gap"> {
  const stored = await cursors.get(transaction, consumer.name);
  if (stored === null || stored.seq >= span.last) return "nothing";
  const rest = slice(span, Math.max(stored.seq, span.after), span.last);
  const wanted = rest.events.filter((event) => consumer.wants(event));
  const ready = wanted.filter(
    (event) => !stored.waiting?.some(({ project }) => project === projectOfEvent(event)),
  );
  // Passing a waiting event must conflict with the end of the wait, so it always writes the cursor.
  let hasWritten = ready.length < wanted.length;
  const watched = onWrite(transaction, () => {
    hasWritten = true;
  });
  const gap = await causeOfGap(transaction, rest);
  if (gap !== null) await consumer.resynchronise?.(watched, gap);
  if (ready.length > 0) await consumer.handle(watched, ready);
  if (wanted.length > 0 && !hasWritten && gap === null) return "unchanged";
  cursors.put(transaction, consumer.name, { ...stored, seq: span.last });
  if (gap !== null) return gap === "purged" ? "gap" : "handled";
  return ready.length > 0 ? "handled" : "nothing";
}

/** A lock counts as a write. */
function onWrite(transaction: Transaction, notify: () => void): Transaction {
  const written = () => {
    notify();
    return transaction;
  };
  return {
    get startTs() {
      return transaction.startTs;
    },
    get: (key) => transaction.get(key),
    getMany: (keys) => transaction.getMany(keys),
    scan: (range, options) => transaction.scan(range, options),
    put: (key, value) => written().put(key, value),
    delete: (key) => written().delete(key),
    lock: (keys, options) => written().lock(keys, options),
  };
}
