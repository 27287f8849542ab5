// Converts between SQL values and their two stored forms: datums, which start with a flag, and the cells
// of a row in the new format, whose type and length are known from outside.

import type { EvalContext } from "../context.ts";
import { isHybrid, storedTypeOf } from "../expressions/typed.ts";
import { columnDecimal, roundDecimal } from "../types/decimal.ts";
import { decimalLength, decodeDecimal, encodeDecimal } from "../types/decimal-codec.ts";
import { durationOfNanoseconds, nanosecondsOf } from "../types/duration.ts";
import { type FieldType, hasFlag, mysqlTypes } from "../types/field-type.ts";
import { jsonLength } from "../types/json.ts";
import { fspOf, packTime, unpackTime, unpackTimeWords } from "../types/time.ts";
import { fromUtc, timeZoneOf, toUtc, utc } from "../types/time-zone.ts";
import {
  type Bytes,
  type Decimal,
  type Duration,
  type Int,
  type Json,
  type Time,
  toInt,
  type Value,
} from "../types/value.ts";
import { decodeVector, encodeVector, vectorLength } from "../types/vector.ts";
import {
  DatumReader,
  type DatumWriter,
  datumFlags,
  groupBytes,
  intOfHalves,
  latin1Of,
  undecodable,
} from "./datum.ts";

export function isUnsigned(type: FieldType): boolean {
  return isHybrid(type) || (hasFlag(type, "unsigned") && type.tp !== mysqlTypes.year);
}

export function asUnsigned(value: Int): Int {
  return value < 0 ? toInt(BigInt.asUintN(64, BigInt(value))) : value;
}

function asSigned(value: Int): Int {
  return typeof value === "number" ? value : toInt(BigInt.asIntN(64, value));
}

/** Moves past one datum. */
export function skipDatum(reader: DatumReader): void {
  const flag = reader.byte();
  switch (flag) {
    case datumFlags.null:
      return;
    case datumFlags.int:
    case datumFlags.uint:
    case datumFlags.float:
    case datumFlags.duration:
      reader.skip(8);
      return;
    case datumFlags.varint:
    case datumFlags.uvarint:
      reader.uvarint();
      return;
    case datumFlags.bytes:
      while (reader.group() === groupBytes);
      return;
    case datumFlags.compactBytes:
      reader.skip(Number(reader.varint()));
      return;
    case datumFlags.decimal:
      reader.skip(decimalLength(reader.buffer, reader.offset));
      return;
    case datumFlags.json:
      reader.skip(jsonLength(reader.byte(), reader.buffer, reader.offset));
      return;
    case datumFlags.vector:
      reader.skip(vectorLength(reader.buffer, reader.offset));
      return;
    default:
      throw undecodable(`a value: its flag ${flag} is unknown`);
  }
}

function readDecimal(reader: DatumReader): Decimal {
  return decodeDecimal(reader.buffer, reader.skip(decimalLength(reader.buffer, reader.offset)));
}

/** The document is copied, because the scan may reuse its buffer. */
function readJson(reader: DatumReader): Json {
  const typeCode = reader.byte();
  const start = reader.skip(jsonLength(typeCode, reader.buffer, reader.offset));
  return { typeCode, bytes: Buffer.from(reader.buffer.subarray(start, reader.offset)) };
}

function readVector(reader: DatumReader): Float32Array {
  return decodeVector(reader.buffer, reader.skip(vectorLength(reader.buffer, reader.offset)));
}

type Read<Result> = (reader: DatumReader) => Result;

function realReaderOf(type: FieldType): Read<number> {
  if (type.tp === mysqlTypes.float) return (reader) => Math.fround(reader.float());
  return (reader) => reader.float();
}

function decimalReaderOf({ decimal: scale, flen }: FieldType): Read<Decimal> {
  return (reader) => {
    const value = readDecimal(reader);
    const rounded = scale >= 0 && value.scale > scale ? roundDecimal(value, scale) : value;
    return columnDecimal(rounded, flen);
  };
}

/** Only a TIMESTAMP is stored in UTC and shown in the request's zone. */
function zoneOf(type: FieldType, context: EvalContext) {
  return type.tp === mysqlTypes.timestamp ? timeZoneOf(context) : utc;
}

function unexpected(flag: number, type: FieldType): never {
  throw undecodable(`a value with flag ${flag} as MySQL type ${type.tp}`);
}

function readInteger(reader: DatumReader, flag: number, type: FieldType): Int {
  switch (flag) {
    case datumFlags.varint:
      return reader.varint();
    case datumFlags.uvarint:
      return reader.uvarint();
    case datumFlags.int:
    case datumFlags.duration:
      return reader.int();
    case datumFlags.uint:
      return reader.uint();
    default:
      return unexpected(flag, type);
  }
}

function payloadReaderOf(
  type: FieldType,
  context: EvalContext,
): (reader: DatumReader, flag: number) => Value {
  const only = (expected: number, read: Read<Value>) => (reader: DatumReader, flag: number) =>
    flag === expected ? read(reader) : unexpected(flag, type);
  const fsp = fspOf(type.decimal);
  switch (storedTypeOf(type)) {
    case "int": {
      const convert = isUnsigned(type) ? asUnsigned : asSigned;
      return (reader, flag) => convert(readInteger(reader, flag, type));
    }
    case "real":
      return only(datumFlags.float, realReaderOf(type));
    case "decimal":
      return only(datumFlags.decimal, decimalReaderOf(type));
    case "string":
      return (reader, flag) => {
        if (flag === datumFlags.bytes) return reader.bytes();
        return flag === datumFlags.compactBytes ? reader.compactBytes() : unexpected(flag, type);
      };
    case "time": {
      const zone = zoneOf(type, context);
      return (reader, flag) =>
        fromUtc(unpackTime(readInteger(reader, flag, type), type.tp, fsp), zone);
    }
    case "duration":
      return (reader, flag) => durationOfNanoseconds(readInteger(reader, flag, type), fsp);
    case "json":
      return only(datumFlags.json, readJson);
    case "vector":
      return only(datumFlags.vector, readVector);
  }
}

/** Returns a function that reads one datum of a type. */
export function datumDecoderOf(type: FieldType, context: EvalContext): Read<Value> {
  const readPayload = payloadReaderOf(type, context);
  return (reader) => {
    const flag = reader.byte();
    return flag === datumFlags.null ? null : readPayload(reader, flag);
  };
}

export type DecodeCell = (buffer: Buffer, start: number, end: number) => Value;

export function uint16At(buffer: Buffer, at: number): number {
  return (buffer[at] as number) | ((buffer[at + 1] as number) << 8);
}

export function int32At(buffer: Buffer, at: number): number {
  return uint16At(buffer, at) | (uint16At(buffer, at + 2) << 16);
}

function signedCell(buffer: Buffer, start: number, end: number): Int {
  switch (end - start) {
    case 1:
      return ((buffer[start] as number) << 24) >> 24;
    case 2:
      return (uint16At(buffer, start) << 16) >> 16;
    case 4:
      return int32At(buffer, start);
    case 8:
      return intOfHalves(int32At(buffer, start + 4), int32At(buffer, start) >>> 0);
    default:
      throw undecodable(`an integer of ${end - start} bytes`);
  }
}

export function unsignedCell(buffer: Buffer, start: number, end: number): Int {
  switch (end - start) {
    case 1:
      return buffer[start] as number;
    case 2:
      return uint16At(buffer, start);
    case 4:
      return int32At(buffer, start) >>> 0;
    case 8:
      return intOfHalves(int32At(buffer, start + 4) >>> 0, int32At(buffer, start) >>> 0);
    default:
      throw undecodable(`an integer of ${end - start} bytes`);
  }
}

/** All columns share it, so that a plan keeps no buffer alive between its executions. */
const cellReader = new DatumReader();

function reading(read: Read<Value>): DecodeCell {
  return (buffer, start, end) => read(cellReader.reset(buffer, start, end));
}

/** Returns a function that decodes a cell of a type. The cell must lie within its buffer. */
export function cellDecoderOf(type: FieldType, context: EvalContext): DecodeCell {
  const fsp = fspOf(type.decimal);
  switch (storedTypeOf(type)) {
    case "int":
      return isUnsigned(type) ? unsignedCell : signedCell;
    case "real":
      return reading(realReaderOf(type));
    case "decimal":
      return reading(decimalReaderOf(type));
    case "string":
      return latin1Of;
    case "time": {
      const zone = zoneOf(type, context);
      return (buffer, start, end) => {
        const time =
          end - start === 8
            ? unpackTimeWords(int32At(buffer, start + 4), int32At(buffer, start), type.tp, fsp)
            : unpackTime(unsignedCell(buffer, start, end), type.tp, fsp);
        return fromUtc(time, zone);
      };
    }
    case "duration":
      return (buffer, start, end) => durationOfNanoseconds(signedCell(buffer, start, end), fsp);
    case "json":
      return reading(readJson);
    case "vector":
      return reading(readVector);
  }
}

export type Encode = (writer: DatumWriter, value: Value) => void;

function payloadWriterOf(type: FieldType, context: EvalContext): [flag: number, write: Encode] {
  switch (storedTypeOf(type)) {
    case "int":
      return isUnsigned(type)
        ? [datumFlags.uvarint, (writer, value) => writer.uvarint(asUnsigned(value as Int))]
        : [datumFlags.varint, (writer, value) => writer.varint(value as Int)];
    case "real":
      return [datumFlags.float, (writer, value) => writer.float(value as number)];
    case "decimal":
      return [datumFlags.decimal, (writer, value) => writer.raw(encodeDecimal(value as Decimal))];
    case "string":
      return [datumFlags.compactBytes, (writer, value) => writer.compactBytes(value as Bytes)];
    case "time": {
      const zone = zoneOf(type, context);
      return [
        datumFlags.uint,
        (writer, value) => writer.uint(packTime(toUtc(value as Time, zone))),
      ];
    }
    case "duration":
      return [datumFlags.duration, (writer, value) => writer.int(nanosecondsOf(value as Duration))];
    case "json":
      return [
        datumFlags.json,
        (writer, value) => {
          writer.byte((value as Json).typeCode);
          writer.raw((value as Json).bytes);
        },
      ];
    case "vector":
      return [
        datumFlags.vector,
        (writer, value) => writer.raw(encodeVector(value as Float32Array)),
      ];
  }
}

/** Returns a function that writes a value of a type as a datum, in the compact form. */
export function datumEncoderOf(type: FieldType, context: EvalContext): Encode {
  const [flag, writePayload] = payloadWriterOf(type, context);
  return (writer, value) => {
    writer.byte(value === null ? datumFlags.null : flag);
    if (value !== null) writePayload(writer, value);
  };
}
