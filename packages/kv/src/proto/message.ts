// hot path
// Builds protobuf codecs from field tables. Every RPC passes through here, often in frames of a
// hundred or more requests.

import { err, ok } from "@sampan/env";
import type { Message } from "./codec.ts";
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
 * The limit of embedded messages and list items in one frame. Normal scans and batches stay far
 * below it, and a hostile frame can allocate at most about 110 MB.
 */
export const elementsMax = 2 ** 20;

/** The limit on how deeply a message may contain itself. It is the same as TiKV's. */
export const depthMax = 1000;

/** Defines a message. If an embedded message is sent twice, the last one wins. */
export function message<Value extends object>(name: string, fields: Fields): Message<Value> {
  return framed(name, fields, { read: compileRead, write: compileWrite });
}

/** Refers to a message from within its own fields. Decoding fails below `depthMax` levels. */
export function recursive<Value>(name: string, target: () => Message<Value>): Message<Value> {
  return {
    name,
    decode: (bytes) => target().decode(bytes),
    encode: (value) => target().encode(value),
    write: (writer, value) => target().write(writer, value),
    read(reader, end) {
      reader.depth += 1;
      if (reader.depth > depthMax) reader.fail(`${name} is nested more than ${depthMax} deep`);
      const value = target().read(reader, end);
      reader.depth -= 1;
      return value;
    },
  };
}

/** A oneof's value: the member's name and its message. */
export type Choice<Table extends Fields> = {
  readonly [Name in keyof Table]: Table[Name] extends Field<infer Value>
    ? { readonly type: Name; readonly value: NonNullable<Value> }
    : never;
}[keyof Table];

/**
 * Defines a message that is a single oneof of messages. It decodes to null if no member is known.
 */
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

/** Compiles the codecs lazily, because most programs use few of the messages. */
function framed<Value>(name: string, fields: Fields, compilers: Compilers): Message<Value> {
  checkFields(fields);
  // The compiled function replaces this stub, so that V8 can inline it in other messages.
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
