// PD's side of the recovery from lost stores. It works in rounds: every survivor runs its steps and
// reports, and PD plans the next ones. Only the tombstones of the lost stores are stored. The plan
// needs no other state, so a recovery that was interrupted is simply started again.

import type { Env } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import { hasQuorum, type Region, type StoreId } from "../core/index.ts";
import type { Ids } from "../pd/ids.ts";
import { Pacer } from "../pd/pacer.ts";
import { toRegionMessage } from "../pd/region-message.ts";
import type { Regions } from "../pd/regions.ts";
import { type Scheduler, silentMs } from "../pd/schedule/scheduler.ts";
import type { Stores } from "../pd/stores.ts";
import type { Draft } from "../proto/codec.ts";
import type { RecoveryStep, RecoverySyncResponse } from "../proto/pdpb/recovery.ts";
import type { StoreState } from "../store/replicas/forced-recovery.ts";
import { type KeyRange, type Piece, planRecovery, type Step } from "./plan.ts";
import { notReported, type Obstacle, stillAlive } from "./rebuild.ts";

export interface LostStoresDeps {
  readonly ids: Ids;
  readonly regions: Regions;
  readonly stores: Stores;
  readonly scheduler: Pick<Scheduler, "silenceMs">;
}

/** A range that may have lost writes. The keys are region keys in hexadecimal, empty if unbounded. */
export interface DamagedRange {
  readonly startKey: string;
  readonly endKey: string;
  /** The store whose replica is used, or null if all keys of the range are lost. */
  readonly store: StoreId | null;
}

export interface RecoveryStatus {
  readonly state: "collecting" | "recovering" | "finished" | "failed";
  readonly lost: readonly StoreId[];
  /** The ranges that have been given new regions. */
  readonly ranges: readonly DamagedRange[];
  /** Why the recovery has failed, or what it is waiting for. */
  readonly reason: string;
  /** The Unix times of the start and of the last change of state. */
  readonly startedAtMs: number;
  readonly changedAtMs: number;
}

interface Job {
  readonly lost: readonly StoreId[];
  readonly startedAtMs: number;
  /** On the monotonic clock. */
  readonly deadlineMs: number;
  readonly ranges: Map<string, DamagedRange>;
  state: RecoveryStatus["state"];
  changedAtMs: number;
  failure: string;
  /** The regions to which PD could not route clients in the last round. */
  unserved: number;
  /** The steps that the previous round's plan had. */
  planned: ReadonlySet<string>;
}

/** The reports for a preview are kept for this long after the last of them. */
const previewMs = 10_000;
/** Puts the new regions above any version that the lost stores may have reached unreported. */
const versionMargin = 100_000;

export class LostStores {
  readonly #env: Env;
  readonly #deps: LostStoresDeps;
  readonly #mutex = new Mutex();
  #job: Job | null = null;
  #previewUntilMs = Number.NEGATIVE_INFINITY;
  #round = 0n;
  #reports = new Map<StoreId, StoreState>();
  /** The reports of the running recovery's last complete round. */
  #previous: ReadonlyMap<StoreId, StoreState> | null = null;
  #steps = new Map<StoreId, Draft<RecoveryStep>[]>();

  constructor(env: Env, deps: LostStoresDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  /** While this is true, PD must not move or merge regions. */
  get isRunning(): boolean {
    return this.#running !== null;
  }

  get #running(): Job | null {
    const job = this.#job;
    if (job === null || job.state === "finished" || job.state === "failed") return null;
    if (this.#env.clock.monotonic() < job.deadlineMs) return job;
    this.#end(job, `it has timed out; ${this.#waitReason(job.lost)}`);
    return null;
  }

  /** Returns null if this PD leader has not run a recovery. */
  status(): RecoveryStatus | null {
    const running = this.#running;
    if (this.#job === null) return null;
    const { changedAtMs, failure, lost, ranges, startedAtMs, state } = this.#job;
    const reason = running === null ? failure : this.#waitReason(lost);
    const sorted = [...ranges.values()].sort((a, b) => (a.startKey < b.startKey ? -1 : 1));
    return { state, lost, ranges: sorted, reason, startedAtMs, changedAtMs };
  }

  /** Returns the damaged ranges and changes nothing. It must be repeated until all stores report. */
  async preview(lost: readonly StoreId[]): Promise<readonly DamagedRange[] | Obstacle> {
    const refusal = this.#refusal(lost);
    if (refusal !== null) return { mayPass: false, reason: refusal };
    const now = this.#env.clock.monotonic();
    if (!this.isRunning && now >= this.#previewUntilMs) {
      this.#beginRound();
      this.#previewUntilMs = now + previewMs;
    }
    const survivors = this.#survivorStates(lost);
    // The rounds of a running recovery end too quickly to be seen complete.
    const states = survivors ?? (this.#running?.state === "recovering" ? this.#previous : null);
    if (states === null) return { mayPass: true, reason: this.#waitReason(lost) };
    this.#previewUntilMs = Number.NEGATIVE_INFINITY;
    const { damaged } = await planRecovery(states, new Pacer(this.#env.clock));
    if (this.#isNeeded(lost, damaged)) return damaged.map(damagedRangeOf);
    return { mayPass: false, reason: notNeeded(lost) };
  }

  /** Starts a recovery in place of any that is running. Returns the reason if it is refused. */
  start(lost: readonly StoreId[], timeoutMs: number): string | null {
    const refusal = this.#refusal(lost);
    if (refusal !== null) return refusal;
    const { clock } = this.#env;
    this.#job = {
      lost,
      startedAtMs: clock.now(),
      deadlineMs: clock.monotonic() + timeoutMs,
      ranges: this.#job?.state === "finished" ? new Map() : new Map(this.#job?.ranges),
      state: "collecting",
      changedAtMs: clock.now(),
      failure: "",
      unserved: 0,
      planned: new Set(),
    };
    this.#beginRound();
    return null;
  }

  /** Returns false if no recovery is running. Steps that have been run stay in effect. */
  abort(): boolean {
    const job = this.#running;
    if (job !== null) this.#end(job, "aborted by operator");
    return job !== null;
  }

  /** Takes a store's report, if it has sent one, and returns what the store must do next. */
  async sync(
    storeId: StoreId,
    report: { readonly round: bigint; readonly state: StoreState } | null,
  ): Promise<Draft<RecoverySyncResponse>> {
    if (!this.isRunning && this.#env.clock.monotonic() >= this.#previewUntilMs) return {};
    if (report?.round === this.#round) {
      this.#reports.set(storeId, report.state);
      if (!this.isRunning) this.#previewUntilMs = this.#env.clock.monotonic() + previewMs;
    }
    await this.#mutex.run(() => this.#advance());
    if (this.#reports.has(storeId)) return { isActive: true };
    return { isActive: true, round: this.#round, steps: this.#steps.get(storeId) ?? [] };
  }

  async #advance(): Promise<void> {
    const job = this.#running;
    const states = job === null ? null : this.#survivorStates(job.lost);
    if (job === null || states === null) return;
    const { damaged, steps } = await planRecovery(states, new Pacer(this.#env.clock));
    const version = (await this.#highestVersion(states)) + versionMargin;
    job.unserved = await this.#countUnserved(job.lost);
    if (this.#running !== job) return;
    if (job.state === "collecting") {
      const refusal = this.#isNeeded(job.lost, damaged) ? null : notNeeded(job.lost);
      const failure = this.#refusal(job.lost) ?? refusal;
      if (failure !== null) return this.#end(job, failure);
      for (const id of job.lost) await this.#deps.stores.declareLost(BigInt(id));
      this.#env.log.warn("recovering from the loss of stores", { lost: job.lost.join(",") });
      if (this.#running !== job) return;
      job.state = "recovering";
      job.changedAtMs = this.#env.clock.now();
    }
    if (damaged.length === 0 && steps.length === 0 && job.unserved === 0) {
      return this.#end(job, null);
    }
    // The stores report at different moments, so a step runs only if two rounds agree on it.
    const agreed = steps.filter((step) => job.planned.has(nameOf(step)));
    job.planned = new Set(steps.map(nameOf));
    const messages = new Map([...states.keys()].map((id) => [id, [] as Draft<RecoveryStep>[]]));
    for (const step of agreed) {
      messages.get(step.storeId)?.push(await this.#messageOf(job, step, version));
    }
    if (this.#running !== job) return;
    this.#beginRound();
    this.#previous = states;
    this.#steps = messages;
  }

  async #messageOf(job: Job, step: Step, version: number): Promise<Draft<RecoveryStep>> {
    const { storeId } = step;
    const replica = step.replica === null ? null : toRegionMessage(step.replica);
    if (step.type === "apply-log") return { replica, appliesLog: true };
    const regions: Region[] = [];
    for (const range of step.ranges) {
      const [id = 0, peerId = 0] = await this.#deps.ids.allocate(2);
      const peers = [{ id: peerId, storeId, role: "voter" } as const];
      regions.push({ ...range, id, epoch: { confVersion: 1, version }, peers });
      const damaged = { ...hexRange(range), store: replica === null ? null : storeId };
      job.ranges.set(damaged.startKey, damaged);
      this.#env.log.warn("recovering a key range that may have lost writes", { ...damaged, id });
    }
    return { replica, regions: regions.map(toRegionMessage) };
  }

  #beginRound(): void {
    // A report for an earlier PD leader's round must not count.
    this.#round = BigInt(1 + this.#env.random.int(2 ** 32));
    this.#reports = new Map();
    this.#steps = new Map();
  }

  #end(job: Job, failure: string | null): void {
    job.state = failure === null ? "finished" : "failed";
    job.failure = failure ?? "";
    job.changedAtMs = this.#env.clock.now();
    this.#previous = null;
    this.#beginRound();
    if (failure === null) this.#env.log.info("the recovery has finished");
    else this.#env.log.error("the recovery has failed", { reason: failure });
  }

  #refusal(lost: readonly StoreId[]): string | null {
    const { scheduler, stores } = this.#deps;
    for (const id of lost) {
      if (stores.byId(BigInt(id)) === null) return `store ${id} not found`;
      if (!stores.hasLeft(BigInt(id)) && scheduler.silenceMs(id) < silentMs) return stillAlive(id);
    }
    if (this.#survivors(lost).length > 0) return null;
    return "no store would be left: restore a backup into a new cluster";
  }

  /** A recovery whose stores are already declared lost is being repeated, and may finish. */
  #isNeeded(lost: readonly StoreId[], damaged: readonly Piece[]): boolean {
    const isRepeated = lost.length > 0 && lost.every((id) => this.#deps.stores.isLost(BigInt(id)));
    return damaged.length > 0 || isRepeated;
  }

  #survivors(lost: readonly StoreId[]): readonly StoreId[] {
    const { stores } = this.#deps;
    const present = stores.all().filter(({ id }) => !stores.hasLeft(id));
    return present.map(({ id }) => Number(id)).filter((id) => !lost.includes(id));
  }

  /** Returns null until every survivor has reported in this round. */
  #survivorStates(lost: readonly StoreId[]): ReadonlyMap<StoreId, StoreState> | null {
    const survivors = this.#survivors(lost);
    const states = new Map([...this.#reports].filter(([id]) => survivors.includes(id)));
    return states.size === survivors.length ? states : null;
  }

  async #countUnserved(lost: readonly StoreId[]): Promise<number> {
    const { regions } = this.#deps;
    const survivors = new Set(this.#survivors(lost));
    let count = regions.isBootstrapped ? 0 : 1;
    await regions.walk((region) => {
      const isLed = survivors.has(regions.reportedRegion(region)?.leader ?? 0);
      if (!isLed || !hasQuorum(region, ({ storeId }) => survivors.has(storeId))) count += 1;
    });
    return count;
  }

  #waitReason(lost: readonly StoreId[]): string {
    const { scheduler, stores } = this.#deps;
    const isRecovering = this.#job?.state === "recovering";
    const unreported = this.#survivors(lost).filter((id) => !this.#reports.has(id));
    // A running store may only be late for this round.
    const silent = unreported.filter((id) => scheduler.silenceMs(id) >= silentMs);
    const missing = isRecovering || silent.length > 0 ? silent : unreported;
    const addressOf = (id: StoreId) => stores.byId(BigInt(id))?.address ?? "";
    if (missing.length > 0) return notReported(missing, addressOf, lost);
    return `regions that have no leader yet: ${this.#job?.unserved ?? 0}`;
  }

  async #highestVersion(states: ReadonlyMap<StoreId, StoreState>): Promise<number> {
    const pacer = new Pacer(this.#env.clock);
    let highest = 0;
    const note = ({ epoch }: Region): void => {
      highest = Math.max(highest, epoch.version);
    };
    for (const { replicas } of states.values())
      await pacer.each(replicas, ({ region }) => note(region));
    await this.#deps.regions.walk(note);
    return highest;
  }
}

export function damagedRangeOf(piece: Piece): DamagedRange {
  return { ...hexRange(piece), store: piece.replica?.storeId ?? null };
}

function hexRange({ endKey, startKey }: KeyRange): Omit<DamagedRange, "store"> {
  const hex = (key: Uint8Array | null) => Buffer.from(key ?? []).toString("hex");
  return { startKey: hex(startKey), endKey: hex(endKey) };
}

function nameOf(step: Step): string {
  const ranges = step.type === "replace" ? step.ranges.map(hexRange) : null;
  return JSON.stringify([step.storeId, step.replica?.id, step.replica?.epoch, ranges]);
}

function notNeeded(lost: readonly StoreId[]): string {
  const why = "no recovery is needed: PD has its data, and every region has a majority";
  if (lost.length === 0) return why;
  return `${why}; remove a lost store with sampan kv cluster remove ${lost[0]}`;
}
