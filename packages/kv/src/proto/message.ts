// hot path
// Builds protobuf codecs from field tables. Every RPC passes through here, often in frames of a
// hundred or more requests.

import { err, ok } from "@sampan/env";
import type { Declarations, Definition, Field, Fields, Message } from "./codec.ts";
import {
  checkFields,
  compileChoiceRead,
  compileChoiceWrite,
  compileRead,
  compileWrite,
  type Pass,
  type Read,
  varintType,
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

const plain: Compilers = { read: compileRead, write: compileWrite };

/** Defines a message that skips unknown fields. If an embedded message is sent twice, the last one wins. */
export function message<Value extends object>(name: string, fields: Declarations): Message<Value> {
  return framed(name, { fields, isStrict: false }, plain);
}

/** Defines a message that refuses unknown fields, because one of them could change the result. */
export function strictMessage<Value extends object>(
  name: string,
  fields: Declarations,
): Message<Value> {
  return framed(name, { fields, isStrict: true }, plain);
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
export type Choice<Table extends Declarations> = {
  readonly [Name in keyof Table]: Table[Name] extends Field<infer Value>
    ? { readonly type: Name; readonly value: NonNullable<Value> }
    : never;
}[keyof Table];

/**
 * Defines a message that is a single oneof of messages. It decodes to null if no member is known.
 */
export function choice<Table extends Declarations>(
  name: string,
  fields: Table,
): Message<Choice<Table> | null> {
  const compilers = { read: compileChoiceRead, write: compileChoiceWrite };
  return framed(name, { fields, isStrict: false }, compilers);
}

interface Compilers {
  readonly read: (fields: Fields, pass: Pass | null) => Read;
  readonly write: (fields: Fields) => Write;
}

/** Compiles the codecs lazily, because most programs use few of the messages. */
function framed<Value>(name: string, definition: Definition, compilers: Compilers): Message<Value> {
  checkFields(definition.fields);
  // The compiled function replaces this stub, so that V8 can inline it in other messages.
  const self: Message<Value> = {
    name,
    definition,
    read(reader, end) {
      const read = compilers.read(codedFields(definition), passOf(name, definition));
      self.read = read as Message<Value>["read"];
      return self.read(reader, end);
    },
    write(writer, value) {
      self.write = compilers.write(codedFields(definition));
      self.write(writer, value);
    },
    decode(bytes) {
      const reader = new WireReader(bytes, elementsMax);
      const value = self.read(reader, bytes.length);
      const { failure, refusal } = reader;
      if (failure !== null) return err({ code: "malformed-message", text: `${name}: ${failure}` });
      return refusal === null ? ok(value) : err({ code: "unsupported-field", text: refusal });
    },
    encode(value) {
      const writer = new WireWriter();
      self.write(writer, value);
      return writer.finish();
    },
  };
  return self;
}

function codedFields({ fields }: Definition): Fields {
  const coded = Object.entries(fields).filter(([, { kind }]) => kind !== "omitted");
  return Object.fromEntries(coded) as Fields;
}

/** Returns null if the message refuses nothing. */
function passOf(name: string, { fields, isStrict }: Definition): Pass | null {
  const skipped: boolean[] = [];
  const refused = new Map<number, string>();
  for (const [fieldName, { kind, number, harmless }] of Object.entries(fields)) {
    if (kind !== "omitted") continue;
    if (harmless === null) refused.set(number, protocolName(fieldName));
    else skipped[number] = true;
  }
  if (!isStrict && refused.size === 0) return null;
  const declared = new Set(Object.values(fields).map(({ number }) => number));
  return (reader, tag, end) => {
    const number = tag >>> 3;
    const field = skipped[number] === true ? null : refused.get(number);
    if (typeof field === "string") {
      if (reader.skipIsSet(tag, end))
        reader.refusal ??= `Sampan does not support the field ${field} of ${name}`;
      return;
    }
    if (field === null || !isStrict) return reader.skip(tag, end);
    // Go's gogoproto writes a non-nullable number or flag even if it is unset. An empty message, in
    // contrast, can select a member of a oneof.
    const isUnset = !reader.skipIsSet(tag, end) && (tag & 7) === varintType;
    if (!isUnset || declared.has(number))
      reader.refusal ??= `Sampan does not support the unknown field ${number} of ${name}`;
  };
}

/** Returns a field's name as .proto files spell it. */
export function protocolName(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
