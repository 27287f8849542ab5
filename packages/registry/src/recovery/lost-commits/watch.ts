// Notices a store that went back in time (docs/development/adr/0050-lost-commits.md). The gate is
// closed at the start and after any failure of the store. The next use of the store runs the check that
// opens it.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { type Reader, ServerChangedError } from "@sampan/kv/txn";
import {
  type Epoch,
  type Epochs,
  epochRecord,
  isInstalled,
  isStoreFailure,
  LoopRunner,
  loop,
  readEpoch,
  withSnapshot,
} from "../../base/index.ts";
import { commit } from "../target.store.ts";
import { findLostCounters, restoreCounters } from "./commit-counters.ts";
import { Evidence, type Gathered, type Stores } from "./evidence.ts";
import type { Gate, RecentCommit } from "./gated-store.ts";
import { needsNewEpoch, successorOf, withLostChanges } from "./verdict.core.ts";
import {
  type Check,
  initialState,
  isAtLimit,
  step,
  type WatchAction,
  type WatchEvent,
} from "./watch-state.core.ts";

const tickMs = 1_000;
/** A process reads the epoch at every tick for `alertMs` after a reconnection, and else this often. */
const pollMs = 5_000;
const alertMs = 30_000;
/** A cluster can be recovered without failing a request. This is well within the grace of orphans. */
const identifyMs = 60_000;
/** A blob store that hangs delays a stop or a new ID by this much. */
const saveMsMax = 2_000;

export class EpochWatch implements Gate, Epochs {
  generation = 0;
  readonly commits = new Set<Promise<void>>();
  /** The monotonic time of the last reconnection that may have lost commits. */
  changedMs = Number.NEGATIVE_INFINITY;
  readonly #env: Env;
  readonly #stores: Stores;
  readonly #evidence: Evidence;
  readonly #beginSteps: Parameters<Epochs["onBegin"]>[0][] = [];
  readonly #changeSteps: (() => void)[] = [];
  #state = initialState;
  #checking: Promise<void> | null = null;
  #server: string | null = null;
  /** The counter files have not been compared with this server. */
  #isNewServer = true;
  #uncheckedMs: number | null = null;
  #pollDueMs = 0;
  #identifyDueMs = 0;
  #alertUntilMs = 0;

  constructor(env: Env, stores: Stores) {
    this.#env = env;
    this.#stores = stores;
    this.#evidence = new Evidence(env, stores);
  }

  readonly current: Epochs["current"] = () => this.#state.known?.id ?? null;
  readonly uncheckedMs: Epochs["uncheckedMs"] = () => this.#uncheckedMs;
  readonly onBegin: Epochs["onBegin"] = (added) => void this.#beginSteps.push(added);
  /** The step runs when this process enters a new epoch, before any use of the store continues. */
  readonly onChange = (added: () => void): void => void this.#changeSteps.push(added);

  isClosedFor(use: "read" | "write"): boolean {
    const { known, phase } = this.#state;
    // An empty store has no epoch until it is installed.
    if (known === null) return false;
    return phase === "read-only" ? use === "write" : phase === "closed";
  }

  wait(use: "read" | "write"): Promise<void> | null {
    if (this.#state.known !== null && !this.isClosedFor(use)) return null;
    return this.#checkOnce().catch((error: unknown) => {
      if (use === "write" || this.#state.phase !== "read-only") throw error;
    });
  }

  /** Returns true if all evidence has been compared with the store. */
  async isCertain(): Promise<boolean> {
    if (this.#state.phase !== "open") await this.#checkOnce();
    return this.#state.phase === "open";
  }

  /** For a caller that got `ServerChangedError` from the store without passing the gate. */
  async acceptServer(): Promise<void> {
    this.#send({ type: "server-changed" });
    await this.wait("write");
  }

  isAtLimit(): boolean {
    return isAtLimit(this.#state, this.#env.clock.monotonic());
  }

  onFailure(error: unknown): void {
    if (error instanceof ServerChangedError) this.#send({ type: "server-changed" });
    else if (error instanceof IoError && error.code === "unavailable")
      this.#send({ type: "outage" });
  }

  onCommit(commit: RecentCommit): void {
    this.#evidence.add(commit);
  }

  async run(signal: AbortSignal, runner = new LoopRunner(this.#env)): Promise<void> {
    const timing = { everyMs: tickMs, isQuiet: true };
    // A blob store that hangs must not delay the ticks.
    const loops = [
      loop({ name: "check for lost commits", effects: "none", ...timing, run: () => this.#tick() }),
      loop({
        name: "saving of the commit counter",
        effects: "none",
        ...timing,
        run: () => this.#evidence.updateFileIfDue(),
      }),
    ];
    await runner.run(loops, signal);
    await this.saveCounter();
  }

  async saveCounter(): Promise<void> {
    const write = async (): Promise<void> => {
      const { phase } = this.#state;
      if (phase === "open" || phase === "postponed") await this.#evidence.raiseCounter();
      await this.#evidence.updateFile();
    };
    const writing = write().catch((error: unknown) => {
      if (!isStoreFailure(error)) throw error;
      // The readiness probes already report a store that is down.
      this.#env.log.debug("cannot check for lost commits", { error: errorMessage(error) });
    });
    await waitAtMost(this.#env, saveMsMax, writing);
  }

  #send(event: WatchEvent): WatchAction | undefined {
    const { state, action } = step(this.#state, event, this.#env.clock.monotonic());
    this.#state = state;
    return action;
  }

  async #tick(): Promise<void> {
    try {
      if (this.#state.phase !== "open") await this.#checkOnce();
      if (this.#state.known === null) return;
      if ((await this.#poll()) && (await this.#evidence.raiseCounterIfDue())) return;
      this.#send({ type: "mismatch" });
      await this.#checkOnce();
    } catch (error) {
      this.onFailure(error);
      throw error;
    }
  }

  /** Returns false if the store has another epoch, or lacks this process's counter. */
  async #poll(): Promise<boolean> {
    const nowMs = this.#env.clock.monotonic();
    if (nowMs < this.#pollDueMs && nowMs >= this.#alertUntilMs) return true;
    this.#pollDueMs = nowMs + pollMs;
    const { store } = this.#stores;
    const counters = this.#evidence.ownCounters;
    const [epoch, lost] = await withSnapshot(store, (reader) =>
      Promise.all([readEpoch(reader), findLostCounters(reader, counters)]),
    );
    if (epoch.id !== this.#state.known?.id || epoch.isOver === true || lost.length > 0)
      return false;
    const { timeline } = this.#state.known;
    if (nowMs >= this.#identifyDueMs) {
      this.#identifyDueMs = nowMs + identifyMs;
      if ((await store.history?.identify())?.timeline !== timeline) return false;
    }
    if (epoch.timeline === undefined && timeline !== undefined) {
      await store.transact(async (transaction) =>
        epochRecord.put(transaction, null, { timeline, ...(await readEpoch(transaction)) }),
      );
    }
    return true;
  }

  #checkOnce(): Promise<void> {
    this.#checking ??= this.#check().finally(() => {
      this.#checking = null;
    });
    return this.#checking;
  }

  async #check(): Promise<void> {
    const { store } = this.#stores;
    if (this.#state.known === null) {
      // A first check that failed may have pinned a server that is gone.
      if (this.#server !== null) await this.#pinServer();
      // The first epoch of an empty store can end only after the installation.
      const installed = await isInstalled(store);
      if (!installed.ok || !installed.value) return;
    } else this.#alertUntilMs = this.#env.clock.monotonic() + alertMs;
    const timeline = await this.#pinServer();
    const gathered = await this.#evidence.gather();
    if (this.#isNewServer && !gathered.hasFiles) this.#uncheckedMs ??= this.#env.clock.now();
    const compare = (reader: Reader) => compareWith(reader, gathered, timeline);
    const found = await withSnapshot(store, compare);
    let action = this.#send({ type: "compared", found });
    let failure: unknown;
    if (action?.type === "record") {
      try {
        const stored = await this.#record(gathered, compare, action.mayBegin);
        this.#evidence.forget(gathered.lostCommits);
        const type = stored.isOver === true ? "not-recorded" : "recorded";
        action = this.#send({ type, found: { ...found, stored } });
      } catch (error) {
        failure = error;
        action = this.#send({ type: "not-recorded", found });
      }
    }
    if (action?.type === "reload") {
      this.changedMs = this.#env.clock.monotonic();
      this.generation += 1;
      for (const change of this.#changeSteps) change();
      this.#send({ type: "reloaded", next: action.next });
    }
    if (gathered.hasFiles) [this.#isNewServer, this.#uncheckedMs] = [false, null];
    if (this.#state.phase !== "read-only") return;
    const reason = found.isConclusive
      ? "the metadata store may have lost commits too often; retry in a minute"
      : "cannot read whether the metadata store may have lost commits; retry the request";
    throw failure ?? new IoError("unavailable", reason);
  }

  /** Returns the server's timeline: undefined if the store has none, and null if it was not read. */
  async #pinServer(): Promise<string | null | undefined> {
    const { history } = this.#stores.store;
    if (history === undefined) return undefined;
    const { server, timeline } = await history.identify();
    if (server !== this.#server) {
      this.#send({ type: "server-changed" });
      // These have read from the old server, so they must not reach the new one.
      await Promise.all(this.commits);
      history.pin?.(server);
      this.#server = server;
      this.#isNewServer = true;
    }
    return timeline;
  }

  /** If a new epoch is needed but may not begin, the stored one is only marked as over. */
  async #record(
    gathered: Gathered,
    compare: (reader: Reader) => Promise<Compared>,
    mayBegin: boolean,
  ): Promise<Epoch> {
    const { clock, random, log } = this.#env;
    const recorded = await commit(
      this.#stores.store,
      "record lost commits",
      async (transaction) => {
        const found = await compare(transaction);
        const nowMs = clock.now();
        let epoch = found.stored;
        await restoreCounters(transaction, gathered.counters);
        const isNeeded = needsNewEpoch(epoch, this.#state, found);
        const begins = isNeeded && mayBegin;
        if (begins) epoch = successorOf(epoch, this.#state, found, { id: random.uuid(), nowMs });
        else if (isNeeded) epoch = { ...epoch, isOver: true };
        if (found.lost === "change") {
          epoch = { ...epoch, loss: withLostChanges(epoch.loss, found.lostTs, nowMs) };
        }
        if (begins) for (const begin of this.#beginSteps) await begin(transaction, epoch);
        epochRecord.put(transaction, null, epoch);
        return epoch;
      },
    );
    this.changedMs = clock.monotonic();
    if (recorded.loss === null) log.info("the metadata store has changed; resynchronizing");
    else log.warn("the metadata store has lost commits, so blobs are kept; run sampan doctor");
    return recorded;
  }
}

interface Compared extends Check {
  /** The timestamps of the last lost changes. One is undefined if its counter file lacks it. */
  readonly lostTs: readonly (bigint | undefined)[];
}

async function compareWith(
  reader: Reader,
  { counters, harmlessCounters, lostCommits, isConclusive, isComplete }: Gathered,
  timeline: string | null | undefined,
): Promise<Compared> {
  const [stored, lostCounters] = await Promise.all([
    readEpoch(reader),
    findLostCounters(reader, counters),
  ]);
  const doubtful = lostCounters.filter((counter) => !harmlessCounters.includes(counter));
  const lostTs = [
    ...(await findLostCounters(reader, doubtful, "changeCount")).map((it) => it.change?.commitTs),
    ...lostCommits.filter(({ isChange }) => isChange).map(({ commitTs }) => commitTs),
  ];
  const seen = {
    stored,
    timeline: timeline ?? undefined,
    isConclusive: isConclusive && timeline !== null,
    isComplete,
    lostTs,
  };
  if (lostTs.length > 0) return { ...seen, lost: "change" };
  return { ...seen, lost: lostCommits.length + lostCounters.length > 0 ? "housekeeping" : null };
}
