// Compiles a DAG request: a scan that decodes the columns in use, the stages, and the output's format.

import { assert } from "@sampan/env";
import { Batch } from "../batch/batch.ts";
import { BatchFilter } from "../batch/filter.ts";
import { IndexDecoder } from "../codec/index-decoder.ts";
import type { PairDecoder } from "../codec/pair-decoder.ts";
import { TableDecoder } from "../codec/table-decoder.ts";
import {
  type Checkpoint,
  EvalContext,
  flagsOf,
  type Host,
  invalidRequest,
  type Statement,
} from "../context.ts";
import { type DagRequest, type Executor, executorTypes } from "../request.ts";
import type { Value } from "../types/value.ts";
import { aggregation } from "./aggregation.ts";
import { OutputFormat } from "./output.ts";
import { limit, projection, selection } from "./row-stages.ts";
import { Input, type Stage } from "./stage.ts";
import { topN } from "./top-n.ts";

/** A row passes through the executors by nested calls. TiDB sends a handful. */
export const executorsMax = 64;
/** Of a scan and of the output. A table of TiDB has at most 4,096 columns. */
const columnsMax = 16_384;

function statementOf(request: DagRequest): Statement {
  return {
    flags: flagsOf(request),
    sqlMode: request.sqlMode,
    timeZoneName: request.timeZoneName,
    timeZoneOffsetSeconds: Number(BigInt.asIntN(32, request.timeZoneOffset)),
    divPrecisionIncrement: Math.min(request.divPrecisionIncrement ?? 4, 30),
  };
}

function present<Part>(part: Part | null | undefined, name: string): Part {
  if (part === null || part === undefined) throw invalidRequest(`its ${name} is missing`);
  return part;
}

function scanOf(executor: Executor, context: EvalContext): { decoder: PairDecoder; desc: boolean } {
  if (executor.tp === executorTypes.tableScan) {
    const scan = present(executor.tblScan, "table scan");
    return { decoder: new TableDecoder(scan, context), desc: scan.desc };
  }
  if (executor.tp !== executorTypes.indexScan)
    throw invalidRequest("it does not start with a scan");
  const scan = present(executor.idxScan, "index scan");
  return { decoder: new IndexDecoder(scan, context), desc: scan.desc };
}

function stageOf(executor: Executor, input: Input): Stage {
  switch (executor.tp) {
    case executorTypes.selection:
      return selection(present(executor.selection, "selection").conditions, input);
    case executorTypes.projection:
      return projection(present(executor.projection, "projection").exprs, input);
    case executorTypes.limit:
      return limit(present(executor.limit, "limit"), input);
    case executorTypes.topN:
      return topN(present(executor.topN, "top N"), input);
    case executorTypes.hashAggregation:
      return aggregation(present(executor.aggregation, "aggregation"), input, false);
    case executorTypes.streamAggregation:
      return aggregation(present(executor.aggregation, "aggregation"), input, true);
    default:
      throw invalidRequest(
        `the store does not implement an executor of type ${executor.tp} after a scan`,
      );
  }
}

/** Decodes some columns of the current pair into the scan's row. */
export class Filler {
  private readonly decoder: PairDecoder;
  private readonly row: Value[];
  private readonly columns: { readonly offset: number; decode(): Value }[] = [];

  constructor(decoder: PairDecoder, row: Value[]) {
    this.decoder = decoder;
    this.row = row;
  }

  add(offset: number): void {
    this.columns.push({ offset, decode: this.decoder.column(offset) });
  }

  fill(): void {
    for (const { offset, decode } of this.columns) this.row[offset] = decode();
  }
}

export interface Step {
  readonly stage: Stage;
  /** The columns of its input that the stage's expressions use. */
  readonly used: ReadonlySet<number>;
  readonly before: Filler;
  readonly decodeRest: () => void;
}

export interface BatchPlan {
  readonly batch: Batch;
  /** The conditions of the first stage, if batches can test any. */
  readonly filter: BatchFilter | null;
  /** How many of the next batches go row by row, because batches have not paid. */
  skips: number;
}

/** Estimates of the memory of a column, of a call in a batch's filter, and of a byte of compiling work. */
const heldBytesPer = { column: 1024, filterCall: 2048, work: 32 } as const;

/** Stands in between executions, so that the plan keeps nothing of the last one alive. */
const noHost: Host = { nowMs: () => 0, uuid: () => "" };

/**
 * A compiled request, with the statement's flags and time zone. It serves one execution at a time. Once
 * that has finished, it can serve another, which sees nothing of the first. If an execution fails or is
 * abandoned, so is its plan.
 */
export class Plan {
  readonly request: DagRequest;
  readonly context: EvalContext;
  readonly decoder: PairDecoder;
  readonly isDescending: boolean;
  /** The scan's row. */
  readonly row: Value[];
  readonly steps: readonly Step[];
  readonly beforeOutput: Filler;
  readonly format: OutputFormat;
  readonly keepsRows: boolean;
  readonly #compiled: Checkpoint;
  #batchPlan: BatchPlan | null = null;
  #hasReadClock = false;
  #isRunning = false;

  /** Throws `SqlError` if the store cannot run the request exactly. */
  constructor(request: DagRequest, host: Host) {
    if (request.executors.length > executorsMax) {
      throw invalidRequest(`it has more than ${executorsMax} executors`);
    }
    const [scan, ...executors] = request.executors;
    const context = new EvalContext(statementOf(request), this.#watched(host));
    const { decoder, desc } = scanOf(present(scan, "scan"), context);
    if (Math.max(decoder.types.length, request.outputOffsets.length) > columnsMax) {
      throw invalidRequest(`it has more than ${columnsMax} columns`);
    }
    context.budget.widenRows(decoder.types.length);

    // Each step decodes the columns that no earlier one has and that its stage uses, so a row that a
    // filter drops costs little. A stage that keeps rows decodes the rest when it keeps one.
    const row: Value[] = decoder.types.map(() => null);
    const decoded = new Set<number>();
    let { types } = decoder;
    let hasScannedRows = true;
    let kept: Filler | undefined;
    const fillerFor = (offsets: Iterable<number>): Filler => {
      const filler = new Filler(decoder, row);
      for (const offset of hasScannedRows ? offsets : []) {
        if (!decoded.has(offset)) (kept ?? filler).add(offset);
        decoded.add(offset);
      }
      return filler;
    };
    this.steps = executors.map((executor) => {
      const input = new Input(types, context);
      const stage = stageOf(executor, input);
      const before = fillerFor(input.used);
      const rest = new Filler(decoder, row);
      if (stage.keepsRows) kept ??= rest;
      hasScannedRows &&= stage.types === null;
      types = stage.types ?? types;
      return { stage, used: input.used, before, decodeRest: rest.fill.bind(rest) };
    });
    this.format = new OutputFormat(request, types, context);
    this.beforeOutput = fillerFor(request.outputOffsets);
    this.keepsRows = kept !== undefined;
    this.request = request;
    this.context = context;
    this.decoder = decoder;
    this.row = row;
    this.isDescending = desc;
    this.#compiled = context.checkpoint();
  }

  #watched(host: Host): Host {
    const nowMs = (): number => {
      this.#hasReadClock = true;
      return host.nowMs();
    };
    return { ...host, nowMs };
  }

  /** False during an execution, and if an expression has taken today's date while it was compiled. */
  get isReusable(): boolean {
    return !this.#isRunning && !this.#hasReadClock;
  }

  /** Estimates the memory that the plan keeps between executions, apart from its expressions. */
  get heldBytes(): number {
    const { batch, filter } = this.#batchPlan ?? {};
    return (
      (this.row.length + this.format.offsets.length) * heldBytesPer.column +
      this.#compiled.work * heldBytesPer.work +
      (filter?.calls ?? 0) * heldBytesPer.filterCall +
      (batch?.heldBytes ?? 0) +
      this.format.heldBytes
    );
  }

  /** It is built on first use, because a lookup of a few rows never needs it. */
  get batchPlan(): BatchPlan {
    if (this.#batchPlan !== null) return this.#batchPlan;
    const batch = new Batch(this.decoder, this.context);
    const [first] = this.steps;
    const conditions = first?.stage.conditions;
    const filter = first && conditions ? BatchFilter.of(batch, conditions, first.used) : null;
    this.#batchPlan = { batch, filter, skips: 0 };
    return this.#batchPlan;
  }

  /** The host must have the limits that the plan was compiled with. */
  begin(host: Host): void {
    assert(!this.#isRunning, "a plan serves one execution at a time");
    this.#isRunning = true;
    this.context.restart(this.#compiled, host);
  }

  end(): void {
    this.#isRunning = false;
    this.context.restart(this.#compiled, noHost);
    this.decoder.unload();
    this.#batchPlan?.batch.unload();
    this.row.fill(null);
  }
}
