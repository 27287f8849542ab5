// Keeps the journal current. One registry writes, and another takes over if work waits and the state
// does not change. It has its own loop, because a handler of events may have no outside effect.

import { type Env, errorMessage } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import {
  findCursor,
  LeaseWatch,
  type Loop,
  loop,
  type Next,
  putCursor,
  snapshotPerRead,
  withSnapshot,
} from "../../base/index.ts";
import {
  asRows,
  type Branch,
  changeState,
  type JournalDeps,
  openBranch,
  readState,
  startRun,
  withRun,
  writeIndex,
  writeRun,
} from "./branch.ts";
import { type Changes, describeChanges, findChanges } from "./changes.store.ts";
import { indexName } from "./format.ts";
import { laterTs, type Run, withFillRequest, withGap } from "./state.core.ts";
import { findState, journalCursor, readProgress } from "./state.store.ts";
import { compact, expireDeletions, retire, type Steps, verify } from "./upkeep.ts";

const pollMs = 5_000;
const flushMs = 20_000;
/** A versioned bucket keeps every copy of the index. Readers also find the runs that it lacks. */
const indexMs = 10 * 60_000;
const takeoverMs = 35_000;
/** The pause between two steps of upkeep, which lets requests run. */
const breathMs = 20;
const upkeepRetryMs = 60_000;
const verifyMs = 24 * 3_600_000;
const retireMs = 3_600_000;
const closeMs = 5_000;
const closingUpkeepMs = 2_000;

type Task = "flush" | "upkeep";

export class JournalWriter {
  private readonly deps: JournalDeps;
  private readonly instance: string;
  /** When each task may run next, on the monotonic clock. */
  private readonly dueMs = { flush: 0, index: 0, upkeep: 0, verify: 0, retire: 0 };
  private readonly failures: Record<Task, string | null> = { flush: null, upkeep: null };
  private upkeep: Steps | null = null;
  private readonly watch: LeaseWatch;
  /** An idle registry sends no requests to a bucket, so it verifies one only after a write. */
  private mayVerify = true;
  /** A failure may have come between a change of the state and the write of the index. */
  private mayLackIndex = false;
  /** This writer has left runs out of the index. */
  private isIndexBehind = false;
  private hasRun = false;

  // The first turn comes at once, so that a new branch is set up before clients arrive.
  readonly loop: Loop = loop({
    name: "journal",
    effects: "mixed",
    everyMs: pollMs,
    run: async (): Promise<Next> => {
      this.hasRun = true;
      if (this.isDue("flush")) await this.attempt("flush", () => this.takeTurn());
      if (this.upkeep !== null) await this.attempt("upkeep", () => this.step());
      return this.upkeep === null ? {} : { waitMs: breathMs };
    },
  });

  constructor(
    env: Env,
    { store, blobs }: Omit<JournalDeps, "env">,
    { instance }: { readonly instance: string },
  ) {
    this.deps = { env, store, blobs };
    this.instance = instance;
    this.watch = new LeaseWatch(env.clock, instance, takeoverMs);
  }

  /** Writes all changes, then does the upkeep that is due. Not for use beside the loop. */
  async catchUp(): Promise<void> {
    while (await this.flush(true));
    await finish(this.maintain());
    await this.flushRest();
  }

  /** After the loop, writes the changes of the last requests. */
  async close(): Promise<void> {
    if (!this.hasRun) return;
    const leaving = this.attempt("flush", () => this.leave());
    await waitAtMost(this.deps.env, closeMs, leaving);
  }

  /** Returns the error that holds this writer up, or null. */
  failure(): string | null {
    return this.failures.flush ?? this.failures.upkeep;
  }

  private async takeTurn(): Promise<void> {
    const { state, hasChanges, needsUpkeep } = await withSnapshot(this.deps.store, readProgress);
    const wantsUpkeep = needsUpkeep || this.shouldVerify() || this.isDue("retire");
    if (!hasChanges && !this.mayLackIndex && !wantsUpkeep && this.upkeep === null) {
      this.watch.keepOnly([]);
      return;
    }
    if (state !== null && state.owner !== null && state.owner !== this.instance) {
      await this.endUpkeep();
      if (!this.watch.mayTake({ owner: state.owner, beat: state.revision })) return;
    }
    this.postpone("flush", flushMs);
    if (await this.flush(false)) this.postpone("flush", 0);
    if (this.isDue("upkeep")) this.upkeep ??= this.maintain();
  }

  /** Writes one run of changes. Returns true if more are waiting. */
  private async flush(isLast: boolean): Promise<boolean> {
    const { env, store } = this.deps;
    const known =
      (await withSnapshot(store, findState)) ?? (await readState(await openBranch(this.deps)));
    const query = { state: known, withOutbox: isLast, nowMs: env.clock.now() };
    const changes = await findChanges(snapshotPerRead(store), query);
    const hasRows = changes.objects.size > 0 || changes.rules.length > 0;
    // The index must stop claiming that the branch has all labels.
    const opensGap = changes.hasGap && known.fill?.hasLabels === true;
    const needsIndex = this.mayLackIndex || opensGap || (isLast && this.isIndexBehind);
    const branch = hasRows || needsIndex ? await openBranch(this.deps) : null;
    const name = branch?.name ?? known.timeline;
    const run = branch !== null && hasRows ? await writeChanges(branch, changes) : null;
    await changeState({ store, name }, async (state, transaction) => {
      const cursor = await findCursor(transaction, journalCursor);
      const furthest = (seq = 0) => (changes.hasGap ? changes.seq : Math.max(seq, changes.seq));
      putCursor(transaction, journalCursor, furthest(cursor ?? 0));
      for (const note of changes.notes) transaction.delete(note);
      const otherOwner = state.owner === this.instance ? null : state.owner;
      const changed = {
        ...state,
        runs: run === null ? state.runs : withRun(state.runs, run),
        fullSeq: furthest(state.fullSeq),
        coveredTs: laterTs(state.coveredTs, changes.coveredTs),
        deletions: state.deletions + changes.deletions,
        owner: isLast ? otherOwner : this.instance,
      };
      if (changes.hasGap) return withGap(changed);
      return changes.hasPurge ? withFillRequest(changed) : changed;
    });
    if (branch !== null) {
      this.mayVerify = true;
      this.isIndexBehind = true;
      // Readers report a branch without an index as damaged.
      const isNew = !branch.files.includes(indexName(name));
      if (needsIndex || isLast || isNew || this.isDue("index")) {
        await writeIndex(branch);
        this.postpone("index", indexMs);
        this.mayLackIndex = false;
        this.isIndexBehind = false;
      }
    }
    return changes.hasMore;
  }

  private async *maintain(): Steps {
    if (this.shouldVerify()) {
      const branch = await openBranch(this.deps);
      yield* verify(branch);
      await expireDeletions(branch);
      this.postpone("verify", verifyMs);
      this.mayVerify = this.deps.blobs.isRemote !== true;
    }
    yield* this.compactIfNeeded();
    if (this.isDue("retire")) {
      const isDone = yield* retire(await openBranch(this.deps));
      this.postpone("retire", isDone ? Number.POSITIVE_INFINITY : retireMs);
    }
  }

  private async *compactIfNeeded(): Steps {
    for (;;) {
      const { state, needsUpkeep } = await withSnapshot(this.deps.store, readProgress);
      if (!needsUpkeep) return;
      if (state?.fill === null) this.postpone("retire", 0);
      yield* compact(await openBranch(this.deps));
      yield;
    }
  }

  private async step(): Promise<void> {
    const steps = this.upkeep;
    this.upkeep = null;
    this.postpone("upkeep", upkeepRetryMs);
    if ((await steps?.next())?.done === false) this.upkeep = steps;
    this.postpone("upkeep", 0);
  }

  private async endUpkeep(): Promise<void> {
    const steps = this.upkeep;
    this.upkeep = null;
    await steps?.return();
  }

  /** A small registry also finishes its first fill, however briefly it ran. */
  private async leave(): Promise<void> {
    const { env, store } = this.deps;
    const untilMs = env.clock.monotonic() + closingUpkeepMs;
    while (await this.flush(true));
    await this.endUpkeep();
    if ((await withSnapshot(store, findState))?.owner !== null) return;
    for await (const _ of this.compactIfNeeded()) if (env.clock.monotonic() > untilMs) break;
    await this.flushRest();
  }

  /** A fill leaves moved tags to the next run. */
  private async flushRest(): Promise<void> {
    const { hasChanges } = await withSnapshot(this.deps.store, readProgress);
    while (hasChanges && (await this.flush(true)));
  }

  /**
   * The runner's rule for errors does not fit: the two tasks fail independently, and not even a failed
   * assertion may stop the registry. `journal-behind` reports a failure that lasts.
   */
  private async attempt(task: Task, work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.failures[task] = null;
    } catch (cause) {
      const error = errorMessage(cause);
      if (error !== this.failures[task])
        this.deps.env.log.warn("cannot write the journal", { error });
      this.failures[task] = error;
      this.mayLackIndex = true;
    }
  }

  private shouldVerify(): boolean {
    return this.mayVerify && this.isDue("verify");
  }

  private isDue(task: keyof JournalWriter["dueMs"]): boolean {
    return this.deps.env.clock.monotonic() >= this.dueMs[task];
  }

  private postpone(task: keyof JournalWriter["dueMs"], ms: number): void {
    this.dueMs[task] = this.deps.env.clock.monotonic() + ms;
  }
}

async function writeChanges(branch: Branch, changes: Changes): Promise<Run> {
  const { lastRun: run, fill } = await startRun(branch);
  const isCovered = fill?.hasLabels === true && !changes.hasGap;
  const read = snapshotPerRead(branch.store);
  const entries = describeChanges(read, changes, branch.env.clock.now());
  return finish(
    writeRun(branch, run, asRows(entries, run), isCovered ? { coveredTs: changes.coveredTs } : {}),
  );
}

async function finish<Value>(steps: AsyncGenerator<void, Value>): Promise<Value> {
  for (;;) {
    const step = await steps.next();
    if (step.done) return step.value;
  }
}
