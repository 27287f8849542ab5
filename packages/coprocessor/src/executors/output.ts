// The last sink of an execution, which collects its rows in encoded chunks.

import type { BatchInput, PushRun } from "../batch/batch.ts";
import { checkResponseSize, type Limits } from "../budget.ts";
import { type ChunkEncoder, ColumnarEncoder, DefaultEncoder } from "../codec/chunk.ts";
import { DatumWriter } from "../codec/datum.ts";
import { type EvalContext, invalidRequest } from "../context.ts";
import { type DagRequest, encodeTypes, type PageSize } from "../request.ts";
import type { FieldType } from "../types/field-type.ts";
import type { Row } from "../types/value.ts";
import type { Sink } from "./stage.ts";

/** A chunk ends at either of these. TiDB's own chunks have 1,024 rows. */
const chunkRows = 1024;
const chunkBytes = 1024 * 1024;

/** The part of the output that a plan keeps from one execution to the next. */
export class OutputFormat {
  /** A client that asks for another encoding gets the default one, which the response names. */
  readonly encodeType: number;
  readonly offsets: readonly number[];
  readonly encoder: ChunkEncoder;
  /** Most results have one chunk, which then needs no new buffer. */
  readonly firstChunk = new DatumWriter();

  constructor(request: DagRequest, types: readonly FieldType[], context: EvalContext) {
    this.offsets = request.outputOffsets;
    const columns = this.offsets.map((offset) => {
      const type = types[offset];
      if (type === undefined)
        throw invalidRequest(`it asks for column ${offset} of ${types.length}`);
      context.budget.spend(type.elems.length);
      return { offset, type };
    });
    context.budget.widenRows(columns.length);
    const isColumnar = request.encodeType === encodeTypes.chunk;
    this.encodeType = isColumnar ? encodeTypes.chunk : encodeTypes.default;
    this.encoder = new (isColumnar ? ColumnarEncoder : DefaultEncoder)(columns, context);
  }

  get heldBytes(): number {
    return this.encoder.heldBytes + this.firstChunk.buffer.length;
  }
}

export class Output implements Sink {
  rows = 0;
  readonly chunks: Buffer[] = [];
  private readonly format: OutputFormat;
  private readonly limits: Limits;
  private readonly page: PageSize | null;
  private closedBytes = 0;
  private openBytes = 0;
  private openRows = 0;

  constructor(format: OutputFormat, limits: Limits, page: PageSize | null) {
    this.format = format;
    this.limits = limits;
    this.page = page;
    format.firstChunk.length = 0;
  }

  get bytes(): number {
    return this.closedBytes + this.openBytes;
  }

  get isPageFull(): boolean {
    const { page } = this;
    return page !== null && (this.rows >= page.rows || this.bytes >= page.bytes);
  }

  push(row: Row): boolean {
    this.added(this.format.encoder.add(row));
    return true;
  }

  runs(input: BatchInput): PushRun | null {
    const { encoder, offsets } = this.format;
    const sources = offsets.map((offset) => input.column(offset));
    if (!sources.every((source) => source !== null)) return null;
    const { batch } = input;
    const { rows } = batch.selected;
    return (from, to) => {
      for (let index = from; index < to; index += 1) {
        this.added(encoder.addFrom(sources, rows[index] as number, batch.pairs));
        if (this.isPageFull) return index + 1;
      }
      return to;
    };
  }

  private added(openBytes: number): void {
    this.openBytes = openBytes;
    // A top N or an aggregation pushes all of its rows at once.
    checkResponseSize(this.bytes, this.limits);
    this.openRows += 1;
    this.rows += 1;
    if (this.openRows >= chunkRows || openBytes >= chunkBytes) this.finish();
  }

  finish(): void {
    if (this.openRows === 0) return;
    const { encoder, firstChunk } = this.format;
    const chunk = firstChunk.length === 0 ? firstChunk : new DatumWriter();
    encoder.moveTo(chunk);
    if (chunk.length > 0) this.chunks.push(chunk.buffer.subarray(0, chunk.length));
    this.closedBytes += chunk.length;
    this.openBytes = 0;
    this.openRows = 0;
  }
}
