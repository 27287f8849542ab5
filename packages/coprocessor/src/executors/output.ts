// The last sink of an execution, which collects its rows in encoded chunks.

import { checkResponseSize, type Limits } from "../budget.ts";
import { type ChunkEncoder, createColumnarEncoder, createDefaultEncoder } from "../codec/chunk.ts";
import type { EvalContext } from "../context.ts";
import { type DagRequest, encodeTypes } from "../request.ts";
import type { FieldType } from "../types/field-type.ts";
import type { Row } from "../types/value.ts";
import { invalidRequest, type Sink } from "./stage.ts";

/** A chunk ends at either of these. TiDB's own chunks have 1,024 rows. */
const chunkRows = 1024;
const chunkBytes = 1024 * 1024;

export class Output implements Sink {
  /** A client that asks for another encoding gets the default one, which the response names. */
  readonly encodeType: number;
  rows = 0;
  private readonly encoder: ChunkEncoder;
  private readonly limits: Limits;
  private readonly chunks: Buffer[] = [];
  private closedBytes = 0;
  private openBytes = 0;
  private openRows = 0;

  constructor(request: DagRequest, types: readonly FieldType[], context: EvalContext) {
    const columns = request.outputOffsets.map((offset) => {
      const type = types[offset];
      if (type === undefined)
        throw invalidRequest(`it asks for column ${offset} of ${types.length}`);
      context.budget.spend(type.elems.length);
      return { offset, type };
    });
    this.limits = context.budget.limits;
    const isColumnar = request.encodeType === encodeTypes.chunk;
    this.encodeType = isColumnar ? encodeTypes.chunk : encodeTypes.default;
    this.encoder = isColumnar
      ? createColumnarEncoder(columns, context)
      : createDefaultEncoder(columns, context);
  }

  get bytes(): number {
    return this.closedBytes + this.openBytes;
  }

  push(row: Row): boolean {
    this.openBytes = this.encoder.add(row);
    // A top N or an aggregation pushes all of its rows at once.
    checkResponseSize(this.bytes, this.limits);
    this.openRows += 1;
    this.rows += 1;
    if (this.openRows >= chunkRows || this.openBytes >= chunkBytes) this.finish();
    return true;
  }

  finish(): void {
    if (this.openRows === 0) return;
    const chunk = this.encoder.take();
    if (chunk.length > 0) this.chunks.push(chunk);
    this.closedBytes += chunk.length;
    this.openBytes = 0;
    this.openRows = 0;
  }

  take(): Buffer[] {
    this.finish();
    return this.chunks;
  }
}
