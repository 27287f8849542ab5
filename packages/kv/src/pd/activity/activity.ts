// Records the cluster's history and heat map on PD's leader, and serves them with its moves and restore
// times (ADR 0072). Nothing else depends on this, so a failed read or write only loses recent points.

import { deflateSync, inflateSync } from "node:zlib";
import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { createHistory, type History, type Series, spanNames } from "@sampan/env/history";
import { loadWindowMs, type StoreId } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { type HeatFigure, heatFigures } from "../../health/activity-replies.ts";
import type { ClusterFacts } from "../cluster-facts.ts";
import type { LogBackupDeps } from "../health/log-backups.ts";
import type { RouteTable } from "../http/route-table.ts";
import type { Keyspaces } from "../keyspaces.ts";
import { historyKey } from "../records.ts";
import { silentMs } from "../schedule/scheduler.ts";
import { HeatColumns } from "./heat-columns.ts";
import { readHeatMap } from "./heat-map.ts";
import { Moves, type MovesDeps } from "./moves.ts";
import { RequestTotals } from "./request-totals.ts";
import { readRestoreTimes } from "./restore-times.ts";
import { Traffic } from "./traffic.ts";

export interface ActivityDeps extends LogBackupDeps, MovesDeps {
  readonly engine: Engine;
  readonly facts: ClusterFacts;
  readonly keyspaces: Keyspaces;
}

/** A crash of the leader loses at most this much of the heat map. */
const saveEveryMs = 120_000;
const historyBytesMax = 1024 * 1024;

export class Activity {
  readonly requests: RequestTotals;
  readonly #env: Env;
  readonly #deps: ActivityDeps;
  readonly #traffic: Traffic;
  readonly #columns: HeatColumns;
  readonly #moves: Moves;
  readonly #history: History;
  readonly #stopping = new AbortController();
  #running: Promise<unknown> = Promise.resolve();
  #hasWarned = false;
  /** The cluster's `heatFigures` per second, or null if they are unknown. */
  #rates: readonly number[] | null = null;

  constructor(env: Env, deps: ActivityDeps) {
    this.#env = env;
    this.#deps = deps;
    this.requests = new RequestTotals(env.clock);
    this.#traffic = new Traffic(env.clock, deps.regions);
    this.#columns = new HeatColumns(deps.engine);
    this.#moves = new Moves(env.clock, deps);
    this.#history = createHistory(env, {
      series: this.#series(),
      load: () => this.#loadHistory(),
      save: (bytes) => this.#tolerate(this.#saveHistory(bytes)),
    });
  }

  /** A Sampan extension. */
  get routes(): RouteTable<unknown> {
    return {
      "GET activity/moves": () => [200, this.#moves.read()],
      "GET activity/restore-times": () => [200, readRestoreTimes(this.#deps)],
      "GET activity/history": (_, { query }) => {
        const span = choose(spanNames, query.get("span"));
        if (span === undefined) return [400, '"span" must be hour, day or month'];
        return [200, this.#history.read(span)];
      },
      "GET activity/heat-map": async (_, { query }) => {
        const figure = choose(heatFigures, query.get("figure"));
        const span = choose(["hour", "day"] as const, query.get("span"));
        if (figure === undefined) return [400, `"figure" must be one of ${heatFigures.join(", ")}`];
        if (span === undefined) return [400, '"span" must be hour or day'];
        const { facts, keyspaces, regions } = this.#deps;
        const deps = { columns: this.#columns, keyspaces, regions, format: facts.current() };
        return [200, await readHeatMap(this.#env.clock, deps, { figure, span })];
      },
    };
  }

  /** Records until the signal is aborted or `stop` is called, and then saves. */
  async run(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const until = this.#stopping.signal;
    signal.addEventListener("abort", () => this.#stopping.abort(), { signal: until });
    this.#running = Promise.all(
      [this.#history.run(until), this.#recordHeat(until)].map((work) => this.#tolerate(work)),
    );
    await this.#running;
  }

  /** Resolves when the last points are saved. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #recordHeat(signal: AbortSignal): Promise<void> {
    const every = (ms: number, run: () => Promise<void>) =>
      runPeriodically(this.#env.clock, { intervalMs: ms, delayMs: ms, run }, signal);
    const save = () => this.#tolerate(this.#columns.save());
    await this.#tolerate(this.#columns.load());
    await Promise.all([
      every(loadWindowMs, () => this.#tolerate(this.#sample())),
      every(saveEveryMs, save),
    ]);
    await save();
  }

  async #sample(): Promise<void> {
    const { regions, scheduler } = this.#deps;
    this.#moves.measure();
    const heard = new Set(this.#storeIds().filter((id) => scheduler.silenceMs(id) < silentMs));
    const isKnown = heard.size > 0 && regions.reportedCount > 0;
    const sample = isKnown ? await this.#traffic.sample(heard) : null;
    this.#rates = sample?.totals ?? null;
    if (sample !== null) this.#columns.add(this.#env.clock.now(), sample.heat);
  }

  #storeIds(): StoreId[] {
    return this.#deps.stores.all().map(({ id }) => Number(id));
  }

  #series(): Series[] {
    const { requests } = this;
    const rate = (figure: HeatFigure) => () => this.#rates?.[heatFigures.indexOf(figure)] ?? null;
    const seconds = (microseconds: number | null) => microseconds && microseconds / 1e6;
    return [
      {
        name: "requests",
        unit: "per-second",
        kind: "counter",
        read: () => requests.read("requests"),
      },
      {
        name: "errors",
        unit: "per-second",
        kind: "counter",
        read: () => requests.read("failedRequests"),
      },
      {
        name: "latency",
        unit: "seconds",
        kind: "mean",
        read: () => seconds(requests.read("timedMicroseconds")),
        count: () => requests.read("timedRequests"),
      },
      { name: "read", unit: "bytes-per-second", kind: "gauge", read: rate("read_bytes") },
      { name: "written", unit: "bytes-per-second", kind: "gauge", read: rate("written_bytes") },
      { name: "space", unit: "bytes", kind: "gauge", read: () => this.#space() },
    ];
  }

  /** The size of all replicas. A new leader does not know it until every region has been reported. */
  #space(): number | null {
    const { regions } = this.#deps;
    if (regions.count === 0 || regions.reportedCount < regions.count) return null;
    return this.#storeIds().reduce((sum, id) => sum + regions.onStore(id).regionBytes, 0);
  }

  async #loadHistory(): Promise<Uint8Array | null> {
    const stored = await this.#deps.engine.get("raft", historyKey, null);
    try {
      return stored && inflateSync(stored, { maxOutputLength: historyBytesMax });
    } catch {
      // The history reports these bytes as damaged, and starts empty.
      return stored;
    }
  }

  async #saveHistory(bytes: Uint8Array): Promise<void> {
    const batch = createWriteBatch();
    batch.put("raft", historyKey, deflateSync(bytes));
    await this.#deps.engine.write(batch, { sync: false });
  }

  /**
   * An error that reached PD would end its leadership or its process. An IoError is expected: a write fails
   * at each change of the leader, and a failed disk is reported elsewhere.
   */
  #tolerate(work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => {
      const level = error instanceof IoError || this.#hasWarned ? "debug" : "warn";
      this.#hasWarned ||= level === "warn";
      this.#env.log[level]("cannot record the cluster's history", { error: errorMessage(error) });
    });
  }
}

/** Returns the first choice if no value is given, and undefined if the value is not a choice. */
function choose<Choice extends string>(
  choices: readonly Choice[],
  given?: Buffer,
): Choice | undefined {
  return given === undefined ? choices[0] : choices.find((choice) => choice === `${given}`);
}
