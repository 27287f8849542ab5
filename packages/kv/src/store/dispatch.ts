// hot path
// The path of every request to its handler. The methods follow it from top to bottom, and the table in
// commands.ts says how each check treats a command:
//
//   count → queue → memory for a read → stale read? → leader check or follower read → cluster ID →
//   restore gate → flashback state → admission → handler
//
// A request that is served from memory passes without a promise.

import type { Env } from "@sampan/env";
import type { HeldRegions } from "../core/index.ts";
import type { Maybe } from "../engine/engine.ts";
import { andThen } from "../engine/maybe.ts";
import type { Draft } from "../proto/codec.ts";
import type { Context } from "../proto/kvrpcpb.ts";
import type { CommandRequest } from "../proto/tikvpb.ts";
import type { Call } from "../rpc/handlers.ts";
import { RequestQueue } from "../rpc/request-queue.ts";
import type { Admission } from "./admission.ts";
import { CommandCounts } from "./command-counts.ts";
import {
  type Checks,
  type Command,
  commandTable,
  type Rejected,
  type ResponseOf,
} from "./commands.ts";
import { runWithTasks } from "./coprocessor/tasks.ts";
import type { RangeDeletions } from "./feed/range-deletions.ts";
import type { Flashback } from "./flashback/flashback.ts";
import { checkFlashback, type RegionRequest } from "./flashback/flashback-errors.ts";
import type { FloodDeps } from "./flood-filter.ts";
import { type QueuedRequest, releasesNoLock, skippedRollback, workOf } from "./queued-work.ts";
import type { createRawReads } from "./raw/raw-reads.ts";
import type { createRawWrites } from "./raw/raw-writes.ts";
import { ReadMemory } from "./read-memory.ts";
import { regionIdOf } from "./regions/propose.ts";
import type { LeaderChecks } from "./regions/region-backend.ts";
import { readAsFollower } from "./replicas/follower-reads.ts";
import { responseBytes } from "./response-size.ts";
import type { GatedRequest, RestoreGate } from "./restore-gate.ts";
import { isStaleRead, type StaleReads } from "./stale/stale-reads.ts";
import type { LoadSampler } from "./statistics/load-sampler.ts";
import { runTransactional } from "./transactional/transactional.ts";
import type { TxnScheduler } from "./transactional/txn-scheduler.ts";
import { countedBytesMin, type UnsentResponses } from "./unsent-responses.ts";

export interface DispatcherDeps {
  readonly clusterId: bigint;
  /** It is null in a standalone store. */
  readonly leader: LeaderChecks | null;
  readonly unsent: UnsentResponses;
  readonly sampler: LoadSampler;
  readonly stale: StaleReads;
  readonly gate: RestoreGate;
  readonly held: HeldRegions;
  readonly flashback: Flashback;
  readonly admission: Admission;
  readonly scheduler: TxnScheduler;
  readonly deletions: RangeDeletions;
  readonly raw: ReturnType<typeof createRawReads> & ReturnType<typeof createRawWrites>;
  readonly coprocessor: Command<"coprocessor">;
  readonly healthFeedback: Command<"getHealthFeedback">;
}

/** A request without a context addresses no region. */
type Request = { readonly context?: Context | null };
type Handler<Reply> = () => Maybe<Reply>;
type Served<Reply> = Maybe<Reply | Rejected>;

const txnRead = { mode: "transactional", isWrite: false } as const;
const txnWrite = { mode: "transactional", isWrite: true } as const;
const noCoprocessor = "Sampan does not support the raw coprocessor: use gets and scans";

/** Clusters number their stores and regions alike, and a store's address may be reused. */
function otherCluster({ clusterId }: DispatcherDeps, named: bigint): Rejected {
  const message = `the request is for cluster ${named}, but this store is in cluster ${clusterId}`;
  return { regionError: { message, storeNotMatch: {} } };
}

export class Dispatcher {
  readonly counts: CommandCounts;
  readonly queue: RequestQueue;
  readonly reads: ReadMemory;
  readonly flood: FloodDeps;
  readonly #deps: DispatcherDeps;

  constructor(env: Env, requestBytes: number, deps: DispatcherDeps) {
    this.counts = new CommandCounts(env);
    this.queue = new RequestQueue(env, requestBytes);
    this.reads = new ReadMemory(env.clock, deps.unsent, this.queue.meter);
    this.flood = { queue: this.queue, scheduler: deps.scheduler };
    this.#deps = deps;
  }

  /** Serves a command, from a unary call or a BatchCommands frame. */
  dispatch<Sent extends CommandRequest>(
    command: Sent,
    call: Call,
  ): Maybe<Draft<ResponseOf<Sent["type"]>>>;
  dispatch(command: CommandRequest, call: Call): Maybe<object> {
    const end = this.counts.begin(command.type);
    if (
      command.type === "batchRollback" &&
      this.queue.meter.isOverloaded &&
      releasesNoLock(this.#deps.scheduler, command.value.keys)
    )
      return skippedRollback;
    const { queuesAs } = commandTable[command.type];
    const start = () => this.#start(command, call);
    const response = this.queue.submit(
      workOf(queuesAs, command.value as QueuedRequest, call, start),
    );
    if (end === null) return response;
    if (response instanceof Promise) response.then(end, end);
    else end();
    return response;
  }

  #start(command: CommandRequest, call: Call): Maybe<object> {
    const response = this.#withMemory(command, call);
    this.#deps.sampler.observe(command, response);
    return response;
  }

  /** A read waits for memory before all checks, because they would be out of date afterwards. */
  #withMemory(command: CommandRequest, call: Call): Maybe<object> {
    if (command.type === "coprocessor") {
      const run = runWithTasks(command.value, call, (value) =>
        this.#route({ ...command, value }, call),
      );
      // Each task has counted its own bytes, but they reach the call only now.
      return andThen(run, (response: object) => {
        if (responseBytes(response) >= countedBytesMin) this.#deps.unsent.watch(call.outbox, 0);
        return response;
      });
    }
    if (command.type === "get" || command.type === "rawGet") {
      const response = this.#route(command, call);
      if (response instanceof Promise)
        return response.then((late) => this.#withValue(command, call, late));
      return this.#withValue(command, call, response);
    }
    if (!commandTable[command.type].mayBeLarge) return this.#route(command, call);
    return this.reads.run(command.value as Request, call, (metered) =>
      this.#route(command, metered),
    );
  }

  /** A get whose value finds no room drops it, and reads it again later. */
  #withValue(command: CommandRequest, call: Call, response: object): Maybe<object> {
    if (this.reads.admitValue(call, response)) return response;
    return this.reads.inTurn(call, this.#route.bind(this, command));
  }

  /** A stale read may skip the leader check. */
  #route(command: CommandRequest, call: Call): Maybe<object> {
    const checks = commandTable[command.type];
    const request = command.value as Request;
    const run = () => this.#execute(command, call);
    if (!isStaleRead(command)) return this.serve(checks, request, run);
    return this.#deps.stale.read(command.value, {
      onLeader: () => this.serve(checks, request, run),
      locally: (context) => {
        const value = { ...command.value, context };
        const local = { ...command, value } as CommandRequest;
        return this.serveLocally(checks, value, () => this.#execute(local, call));
      },
    });
  }

  /**
   * Runs the handler on the region's leader, or as a follower read. The gRPC methods that are not
   * commands enter here.
   */
  serve<Reply>(checks: Checks, request: Request, run: Handler<Reply>): Served<Reply> {
    const { leader } = this.#deps;
    const { context } = request;
    if (leader === null || context == null) return this.serveLocally(checks, request, run);
    const regionId = regionIdOf(context);
    // The gate comes second, because the leader check of a new term is what closes it.
    const proceed = (): Served<Reply> => {
      const response = this.serveLocally(checks, request, run);
      if (!(response instanceof Promise)) return response;
      return leader.stranded.watch(regionId, response, checks.mayCommit);
    };
    const regionError = leader.leadership.check(context, leader.syncMaxTs);
    if (regionError === null) return proceed();
    if (regionError instanceof Promise) {
      return regionError.then((late) => (late === null ? proceed() : { regionError: late }));
    }
    if (!context.replicaRead) return { regionError };
    const read = readAsFollower(leader, { regionId, method: checks.method, request, run: proceed });
    return read.then((response) => response ?? { regionError });
  }

  /** Runs the handler on any replica, unless a restore is unfinished. */
  serveLocally<Reply>(checks: Checks, request: GatedRequest, run: Handler<Reply>): Served<Reply> {
    const named = request.context?.clusterId ?? 0n;
    if (named !== 0n && named !== this.#deps.clusterId) return otherCluster(this.#deps, named);
    const gated = this.#deps.gate.check(checks, request);
    if (gated === null) return this.#admit(checks, request, run);
    return gated.then((rejected) => rejected ?? this.#admit(checks, request, run));
  }

  #admit<Reply>(checks: Checks, request: GatedRequest, run: Handler<Reply>): Served<Reply> {
    const regionError = checkFlashback(this.#deps.held, checks, request as RegionRequest);
    if (regionError !== null) return { regionError };
    const { reject } = checks;
    if (reject === null) return run();
    const { context = null } = request;
    const isRead = checks.inFlashback === "old-reads" || checks.method === "KvScanLock";
    return this.#deps.admission.admit(
      isRead ? txnRead : txnWrite,
      context,
      reject as () => Reply,
      run,
    );
  }

  #execute(command: CommandRequest, call: Call): Maybe<object> {
    const { raw, coprocessor, healthFeedback, deletions } = this.#deps;
    switch (command.type) {
      case "rawGet":
        return raw.rawGet(command.value);
      case "rawBatchGet":
        return raw.rawBatchGet(command.value, call);
      case "rawScan":
        return raw.rawScan(command.value, call);
      case "rawBatchScan":
        return raw.rawBatchScan(command.value, call);
      case "rawPut":
        return raw.rawPut(command.value);
      case "rawBatchPut":
        return raw.rawBatchPut(command.value);
      case "rawDelete":
        return raw.rawDelete(command.value);
      case "rawBatchDelete":
        return raw.rawBatchDelete(command.value);
      case "rawDeleteRange":
        return raw.rawDeleteRange(command.value);
      case "deleteRange":
        return deletions.deleteRange(command.value);
      case "coprocessor":
        return coprocessor(command.value, call);
      case "getHealthFeedback":
        return healthFeedback(command.value, call);
      case "empty":
        return { testId: command.value.testId };
      case "prepareFlashbackToVersion":
        return this.#deps.flashback.prepare(command.value);
      case "flashbackToVersion":
        return this.#deps.flashback.finish(command.value, call);
      case "broadcastTxnStatus":
        this.#deps.stale.pipelined.update(command.value.txnStatus);
        return {};
      // An unsupported command returns an error that clients treat as final. They take an empty
      // response or the status UNIMPLEMENTED for a broken connection, and retry until they time out.
      case "rawCoprocessor":
        return { error: noCoprocessor };
      default:
        return runTransactional(this.#deps.scheduler, command, call, this.reads);
    }
  }
}
