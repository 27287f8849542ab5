// Builds DAG requests and stored rows, runs the requests, and reads their results.

import { DatumReader, DatumWriter, datumFlags } from "../codec/datum.ts";
import { fieldTypeOf } from "../codec/pair-decoder.ts";
import { datumDecoderOf, datumEncoderOf } from "../codec/values.ts";
import { createExecution } from "../executors/execution.ts";
import {
  type ColumnInfo,
  type DagRequest,
  type DagResult,
  type Executor,
  encodeTypes,
  executorTypes,
} from "../request.ts";
import type { FieldType } from "../types/field-type.ts";
import type { Row } from "../types/value.ts";
import { testContext } from "./expressions.ts";

export type Pair = readonly [key: Buffer, value: Buffer];

export function hex(text: string): Buffer {
  return Buffer.from(text.replaceAll(" ", ""), "hex");
}

export function columnInfo(
  id: number,
  type: FieldType,
  fields: Partial<ColumnInfo> = {},
): ColumnInfo {
  const { tp, flag, flen: columnLen, decimal, collate: collation, elems } = type;
  const column = { tp, flag, columnLen, decimal, collation, elems };
  return { columnId: BigInt(id), ...column, defaultVal: hex(""), pkHandle: false, ...fields };
}

export function executor(type: keyof typeof executorTypes, fields: Partial<Executor>): Executor {
  const scans = { tblScan: null, idxScan: null };
  const stages = { selection: null, aggregation: null, topN: null, limit: null, projection: null };
  return { tp: executorTypes[type], ...scans, ...stages, ...fields };
}

export function tableScan(
  columns: readonly ColumnInfo[],
  primaryColumnIds: bigint[] = [],
): Executor {
  const tblScan = { columns, desc: false, primaryColumnIds, primaryPrefixColumnIds: [] };
  return executor("tableScan", { tblScan });
}

export function indexScan(
  columns: readonly ColumnInfo[],
  primaryColumnIds: bigint[] = [],
): Executor {
  return executor("indexScan", { idxScan: { columns, desc: false, primaryColumnIds } });
}

/** A request for the first `width` columns, in the default encoding. */
export function dagRequest(
  executors: readonly Executor[],
  width: number,
  fields: Partial<DagRequest> = {},
): DagRequest {
  return {
    executors,
    timeZoneOffset: 0n,
    timeZoneName: "",
    flags: BigInt(testContext().statement.flags),
    sqlMode: 0n,
    outputOffsets: Array.from({ length: width }, (_, offset) => offset),
    encodeType: encodeTypes.default,
    collectRangeCounts: false,
    collectExecutionSummaries: false,
    divPrecisionIncrement: null,
    ...fields,
  };
}

/** Stores rows in the old format. Their handles, and the ids of their columns, count from 1. */
export function pairsOf(types: readonly FieldType[], rows: readonly Row[]): Pair[] {
  const writer = new DatumWriter();
  const encoders = types.map((type) => datumEncoderOf(type, testContext()));
  return rows.map((row, index) => {
    writer.latin1("t\x80\0\0\0\0\0\0\x01_r");
    writer.int(index + 1);
    const key = writer.take();
    for (const [offset, encode] of encoders.entries()) {
      writer.byte(datumFlags.varint);
      writer.varint(offset + 1);
      encode(writer, row[offset] ?? null);
    }
    return [key, writer.take()];
  });
}

export function execute(request: DagRequest, pairs: readonly Pair[]): DagResult {
  const execution = createExecution(request, testContext().host);
  pairs.every(([key, value]) => execution.push(key, value));
  return execution.finish();
}

/** Reads chunks of the default encoding. A TIMESTAMP is read in UTC. */
export function rowsOf(chunks: readonly Buffer[], types: readonly FieldType[]): Row[] {
  const decoders = types.map((type) => datumDecoderOf(type, testContext()));
  const reader = new DatumReader(Buffer.concat(chunks));
  const rows: Row[] = [];
  while (reader.offset < reader.end) rows.push(decoders.map((decode) => decode(reader)));
  return rows;
}

export function typesOf(scan: Executor): FieldType[] {
  return (scan.tblScan ?? scan.idxScan)?.columns.map(fieldTypeOf) ?? [];
}
