// Builds the pipeline of a DAG request: a scan that decodes the columns in use, the stages, and the output.

import { IndexDecoder } from "../codec/index-decoder.ts";
import type { PairDecoder } from "../codec/pair-decoder.ts";
import { TableDecoder } from "../codec/table-decoder.ts";
import { EvalContext, type Host, type Statement } from "../context.ts";
import {
  type DagRequest,
  type DagResult,
  type Execution,
  type Executor,
  executorTypes,
} from "../request.ts";
import type { Row, Value } from "../types/value.ts";
import { aggregation } from "./aggregation.ts";
import { Output } from "./output.ts";
import { limit, projection, selection } from "./row-stages.ts";
import { Input, invalidRequest, type Sink, type Stage } from "./stage.ts";
import { topN } from "./top-n.ts";

/** A row passes through the executors by nested calls. TiDB sends a handful. */
export const executorsMax = 64;
/** Of a scan and of the output. A table of TiDB has at most 4,096 columns. */
const columnsMax = 16_384;

function statementOf(request: DagRequest): Statement {
  return {
    flags: Number(BigInt.asUintN(31, request.flags)),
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
class Filler {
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

/** Counts the rows that an executor produces, and decodes what the next one needs of them. */
class Link implements Sink {
  rows = 0;
  private readonly next: Sink;
  private readonly filler: Filler;

  constructor(next: Sink, filler: Filler) {
    this.next = next;
    this.filler = filler;
  }

  push(row: Row): boolean {
    this.rows += 1;
    this.filler.fill();
    return this.next.push(row);
  }

  finish(): void {
    this.next.finish();
  }
}

class DagExecution implements Execution {
  readonly isDescending: boolean;
  readonly readsKeys: boolean;
  private readonly request: DagRequest;
  private readonly context: EvalContext;
  private readonly decoder: PairDecoder;
  private readonly row: Row;
  private readonly output: Output;
  /** The link after each executor. */
  private readonly links: Link[];
  private readonly first: Link;
  private readonly keepsRows: boolean;
  private readonly rangeCounts: number[] = [];
  private rowsBeforeRange = 0;
  private wantsMore = true;

  constructor(request: DagRequest, host: Host) {
    const [scan, ...executors] = request.executors;
    const context = new EvalContext(statementOf(request), host);
    const { decoder, desc } = scanOf(present(scan, "scan"), context);
    if (Math.max(decoder.types.length, request.outputOffsets.length) > columnsMax) {
      throw invalidRequest(`it has more than ${columnsMax} columns`);
    }

    // Each link decodes the columns that no earlier one has and that its stage uses, so a row that a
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
    const steps = executors.map((executor) => {
      const input = new Input(types, context);
      const stage = stageOf(executor, input);
      const step = { stage, before: fillerFor(input.used), rest: new Filler(decoder, row) };
      if (stage.keepsRows) kept ??= step.rest;
      hasScannedRows &&= stage.types === null;
      types = stage.types ?? types;
      return step;
    });
    this.output = new Output(request, types, context);

    let link = new Link(this.output, fillerFor(request.outputOffsets));
    this.links = [link];
    for (const { stage, before, rest } of steps.reverse()) {
      link = new Link(
        stage.open(link, () => rest.fill()),
        before,
      );
      this.links.unshift(link);
    }
    this.first = link;
    this.keepsRows = kept !== undefined;

    this.request = request;
    this.context = context;
    this.decoder = decoder;
    this.row = row;
    this.isDescending = desc;
    this.readsKeys = decoder.readsKeys;
  }

  get outputRows(): number {
    // The next page would not know the cutoff of a top N, and so would return far more rows.
    return this.keepsRows ? 0 : this.output.rows;
  }

  get outputBytes(): number {
    return this.output.bytes;
  }

  push(key: Buffer, value: Buffer, start = 0, end = value.length): boolean {
    if (!this.wantsMore) return false;
    this.context.budget.startRow();
    this.decoder.load(key, value, start, end);
    this.wantsMore = this.first.push(this.row);
    return this.wantsMore;
  }

  endRange(): void {
    if (this.request.collectRangeCounts)
      this.rangeCounts.push(this.first.rows - this.rowsBeforeRange);
    this.rowsBeforeRange = this.first.rows;
  }

  finish(): DagResult {
    for (const link of this.links) link.finish();
    if (this.first.rows > this.rowsBeforeRange) this.endRange();
    const summaries = this.request.collectExecutionSummaries ? this.links : [];
    return {
      chunks: this.output.take(),
      encodeType: this.output.encodeType,
      warnings: this.context.warnings,
      warningCount: this.context.warningCount,
      outputCounts: this.rangeCounts,
      executionSummaries: summaries.map(({ rows }) => ({
        numProducedRows: rows,
        numIterations: 1,
      })),
    };
  }
}

/** Checks and compiles a request. Throws `SqlError` if the store cannot run it exactly. */
export function createExecution(request: DagRequest, host: Host): Execution {
  if (request.executors.length > executorsMax) {
    throw invalidRequest(`it has more than ${executorsMax} executors`);
  }
  return new DagExecution(request, host);
}
