// hot path
// Messages of protobuf, from tables of fields to bytes and back. Every call of the store's wire
// passes here, in frames of a hundred and more requests.

import { err, ok, type Result } from "@sampan/env";
import type { Field, Fields } from "./field.ts";
import {
  checkFields,
  compileChoiceRead,
  compileChoiceWrite,
  compileRead,
  compileWrite,
  type Read,
  type Write,
} from "./field-code.ts";
import { WireReader } from "./reader.ts";
import { WireWriter } from "./writer.ts";

/**
 * Embedded messages and list members in one frame. Scans and batches of clients stay far below; a
 * hostile frame takes about 110 MB at the worst.
 */
export const elementsMax = 2 ** 20;

/** What an encoder takes: fields that are not given are absent, at any depth. */
export type Draft<Value> = Value extends Uint8Array | string | number | bigint | boolean | null
  ? Value
  : Value extends readonly (infer Item)[]
    ? readonly Draft<Item>[]
    : Value extends { readonly type: infer Type extends string; readonly value: infer Chosen }
      ? { readonly type: Type; readonly value: Draft<Chosen> }
      : { readonly [Name in keyof Value]?: Draft<Value[Name]> | undefined };

export interface DecodeError {
  readonly code: "malformed-message";
  /** The message's name, what is wrong and where. */
  readonly text: string;
}

export interface Message<Value> {
  /** As protobuf names it, with its package. */
  readonly name: string;
  /** Bytes fields of the result are views of `bytes`. Fields that we do not know are skipped. */
  decode(bytes: Uint8Array): Result<Value, DecodeError>;
  encode(value: Draft<Value>): Buffer;
  /** For messages that hold this one: reads up to `end`. */
  read(reader: WireReader, end: number): Value;
  /** For messages that hold this one. */
  write(writer: WireWriter, value: Draft<Value>): void;
}

/** A message with named fields. Of an embedded message that is sent twice, the last one stands. */
export function message<Value extends object>(name: string, fields: Fields): Message<Value> {
  return framed(name, fields, { read: compileRead, write: compileWrite });
}

/** One of several messages, told apart by its name. */
export type Choice<Table extends Fields> = {
  readonly [Name in keyof Table]: Table[Name] extends Field<infer Value>
    ? { readonly type: Name; readonly value: NonNullable<Value> }
    : never;
}[keyof Table];

/** A message that is one oneof of messages; null when it holds none that we know. */
export function choice<Table extends Fields>(
  name: string,
  fields: Table,
): Message<Choice<Table> | null> {
  return framed(name, fields, { read: compileChoiceRead, write: compileChoiceWrite });
}

interface Compilers {
  readonly read: (fields: Fields) => Read;
  readonly write: (fields: Fields) => Write;
}

/** Most programs use few of the messages: their code is made when it is needed. */
function framed<Value>(name: string, fields: Fields, compilers: Compilers): Message<Value> {
  checkFields(fields);
  // The code takes the place of the method that made it, so that V8 can inline it in other messages.
  const self: Message<Value> = {
    name,
    read(reader, end) {
      self.read = compilers.read(fields) as Message<Value>["read"];
      return self.read(reader, end);
    },
    write(writer, value) {
      self.write = compilers.write(fields);
      self.write(writer, value);
    },
    decode(bytes) {
      const reader = new WireReader(bytes, elementsMax);
      const value = self.read(reader, bytes.length);
      if (reader.failure === null) return ok(value);
      return err({ code: "malformed-message", text: `${name}: ${reader.failure}` });
    },
    encode(value) {
      const writer = new WireWriter();
      self.write(writer, value);
      return writer.finish();
    },
  };
  return self;
}
