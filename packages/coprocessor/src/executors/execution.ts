// Runs a plan over pairs. The row path pushes one row at a time through the stages, and defines the result.
// The batch path (batch/batch-path.ts) is a faster way to the same result for most rows of most plans.

import type { BatchInput, PushRun } from "../batch/batch.ts";
import { BatchPath, type RowPath } from "../batch/batch-path.ts";
import { type Pairs, PairView } from "../codec/pairs.ts";
import type { Host } from "../context.ts";
import type { DagRequest, DagResult, Execution, PageSize } from "../request.ts";
import type { Row } from "../types/value.ts";
import { Output } from "./output.ts";
import { type Filler, Plan } from "./plan.ts";
import type { Sink } from "./stage.ts";

/** Fewer pairs than this do not repay the start of a batch. */
const batchPairsMin = 16;
/** A batch has not paid if it took less than this share of its rows. The next ones then go row by row. */
const batchedShareMin = 0.25;
const batchSkips = 15;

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

  runs(input: BatchInput): PushRun | null {
    const pushRun = this.next.runs?.(input);
    if (!pushRun) return null;
    return (from, to) => {
      const taken = pushRun(from, to);
      this.rows += taken - from;
      return taken;
    };
  }

  finish(): void {
    this.next.finish();
  }
}

class DagExecution implements Execution, RowPath {
  readonly isDescending: boolean;
  readonly readsCommitTs: boolean;
  readonly countsRanges: boolean;
  isComplete = false;
  batchedRows = 0;
  private readonly plan: Plan;
  private readonly pair = new PairView();
  private readonly output: Output;
  /** The link after each executor. */
  private readonly links: Link[];
  private readonly first: Link;
  private batchPath: BatchPath | null = null;
  private readonly rangeCounts: number[] = [];
  private rowsBeforeRange = 0;

  constructor(plan: Plan, host: Host, page: PageSize | null) {
    plan.begin(host);
    this.plan = plan;
    this.isDescending = plan.isDescending;
    this.readsCommitTs = plan.decoder.readsCommitTs;
    this.countsRanges = plan.request.collectRangeCounts;
    // The next page would not know the cutoff of a top N, and so would return far more rows.
    const size = page && plan.keepsRows ? { ...page, rows: Number.POSITIVE_INFINITY } : page;
    this.output = new Output(plan.format, plan.context.budget.limits, size);
    let link = new Link(this.output, plan.beforeOutput);
    this.links = [link];
    for (const { stage, before, decodeRest } of plan.steps.toReversed()) {
      link = new Link(stage.open(link, decodeRest), before);
      this.links.push(link);
    }
    this.links.reverse();
    this.first = link;
  }

  get isPageFull(): boolean {
    return this.output.isPageFull;
  }

  push(key: Buffer, value: Buffer, start = 0, end = value.length): boolean {
    return !this.isComplete && this.pushPair(this.pair.of(key, value, start, end));
  }

  pushRow(pairs: Pairs, row: number): boolean {
    return this.pushPair(this.pair.at(pairs, row));
  }

  private pushPair(pair: PairView): boolean {
    const { context, decoder, row } = this.plan;
    context.budget.startRow();
    decoder.load(pair);
    this.isComplete = !this.first.push(row);
    return !this.isComplete && !this.output.isPageFull;
  }

  pushPairs(pairs: Pairs): number {
    if (pairs.count >= batchPairsMin) {
      const { batchPlan, context } = this.plan;
      if (batchPlan.skips === 0) {
        this.batchPath ??= new BatchPath(batchPlan.batch, batchPlan.filter, this, context.budget);
        const before = this.batchedRows;
        const stop = this.batchPath.isUseful ? this.batchPath.push(pairs) : this.pushRows(pairs);
        if (this.batchedRows - before < stop * batchedShareMin) batchPlan.skips = batchSkips;
        return stop;
      }
      batchPlan.skips -= 1;
    }
    return this.pushRows(pairs);
  }

  private pushRows(pairs: Pairs): number {
    let row = 0;
    while (row < pairs.count && this.pushRow(pairs, row)) row += 1;
    return row;
  }

  runs(input: BatchInput): PushRun | null {
    return this.links[this.plan.batchPlan.filter === null ? 0 : 1]?.runs(input) ?? null;
  }

  countBatched(rows: number): void {
    this.batchedRows += rows;
    // A filter takes the place of the first link.
    if (this.plan.batchPlan.filter !== null) this.first.rows += rows;
  }

  endRange(): void {
    if (this.countsRanges) this.rangeCounts.push(this.first.rows - this.rowsBeforeRange);
    this.rowsBeforeRange = this.first.rows;
  }

  finish(): DagResult {
    const { context, format, request } = this.plan;
    for (const link of this.links) link.finish();
    if (this.first.rows > this.rowsBeforeRange) this.endRange();
    const summaries = request.collectExecutionSummaries ? this.links : [];
    const result = {
      chunks: this.output.chunks,
      encodeType: format.encodeType,
      warnings: context.warnings,
      warningCount: context.warningCount,
      outputCounts: this.rangeCounts,
      executionSummaries: summaries.map(({ rows }) => ({
        numProducedRows: rows,
        numIterations: 1,
      })),
    };
    this.plan.end();
    return result;
  }
}

/** The host must have the limits that the plan was compiled with. Without `page`, no page ever fills. */
export function startExecution(plan: Plan, host: Host, page: PageSize | null = null): Execution {
  return new DagExecution(plan, host, page);
}

/** Checks, compiles and starts a request. Throws `SqlError` if the store cannot run it exactly. */
export function createExecution(
  request: DagRequest,
  host: Host,
  page: PageSize | null = null,
): Execution {
  return startExecution(new Plan(request, host), host, page);
}
