// Builders for defining protobuf fields, each with its field number.
//
// Values follow proto3: an absent scalar reads as zero, an absent message as null. All 64-bit
// numbers are bigint, since timestamps exceed 2^53. Enums are open, so they read as numbers.

import type { Declarations, Field, Message, Omitted, Scalar } from "./codec.ts";

/** The type of a message with these fields. */
export type Values<Table extends Declarations> = {
  readonly [Name in keyof Table as Table[Name] extends Omitted
    ? never
    : Name]: Table[Name] extends Field<infer Value> ? Value : never;
};

const noBytes: Uint8Array = Buffer.alloc(0);

export const uint64 = (number: number) => scalar<bigint>(number, "uint64", 0n);
/** A `uint64` on the wire, for an ID or an index that is a number in memory. */
export const uint53 = (number: number) => scalar<number>(number, "uint53", 0);
export const int64 = (number: number) => scalar<bigint>(number, "int64", 0n);
export const uint32 = (number: number) => scalar<number>(number, "uint32", 0);
export const int32 = (number: number) => scalar<number>(number, "int32", 0);
export const double = (number: number) => scalar<number>(number, "double", 0);
export const bool = (number: number) => scalar<boolean>(number, "bool", false);
export const string = (number: number) => scalar<string>(number, "string", "");
/** Decoded as a view of the received frame. Copy it if it must outlive the request. */
export const bytes = (number: number) => scalar<Uint8Array>(number, "bytes", noBytes);
/** An open enum: values that are not defined here may arrive too. */
export const enumeration = int32;

export function one<Value>(number: number, message: Message<Value>): Field<Value | null> {
  return { number, kind: "message", repeated: false, explicit: false, message, absent: null };
}

export function many<Value>(number: number, message: Message<Value>): Field<readonly Value[]> {
  return {
    number,
    kind: "message",
    repeated: true,
    explicit: false,
    message,
    absent: Object.freeze([]),
  };
}

export function repeated<Value>(field: Field<Value>): Field<readonly Value[]> {
  return { ...field, repeated: true, absent: Object.freeze([]) };
}

/** A scalar member of a oneof. It is null if another member, or none, was sent. */
export function member<Value>(field: Field<Value>): Field<Value | null> {
  return { ...field, explicit: true, absent: null };
}

/** Decoding fails with the field's name if it has any value but zero, false or empty. */
export function refused(number: number): Omitted {
  return { number, kind: "omitted", harmless: null };
}

/**
 * A field that a server ignores, with the reason why the result is still right. Given only a number, it is
 * skipped. Give a whole field if a client or a response needs it.
 */
export function harmless(number: number, reason: string): Omitted;
export function harmless<Value>(field: Field<Value>, reason: string): Field<Value>;
export function harmless(field: number | Field, reason: string): Field | Omitted {
  if (typeof field === "number") return { number: field, kind: "omitted", harmless: reason };
  return { ...field, harmless: reason };
}

function scalar<Value>(number: number, kind: Scalar, absent: Value): Field<Value> {
  return { number, kind, repeated: false, explicit: false, message: null, absent };
}
