// Generates each message's decoder and encoder on first use, with the field names and numbers
// inlined. Table-driven code takes three times as long, because V8 cannot specialize it by shape.

import { assert } from "@sampan/env";
import type { Declarations, Field, Fields } from "./codec.ts";
import type { WireReader } from "./reader.ts";
import type { WireWriter } from "./writer.ts";

export type Read = (reader: WireReader, end: number) => unknown;
/** Reads past a field that is not decoded. */
export type Pass = (reader: WireReader, tag: number, end: number) => void;
export type Write = (writer: WireWriter, value: unknown) => void;

export const varintType = 0;
const fixed64Type = 1;
/** The wire type of length-delimited fields. */
const lengthType = 2;
const lengthKinds: ReadonlySet<Field["kind"]> = new Set(["bytes", "string", "message"]);
const fieldName = /^[a-z][a-zA-Z0-9]*$/;

/** Code that reads one value before `end`. For a message field, `name_m` is its codec. */
const readers: Readonly<Record<Field["kind"], (name: string) => string>> = {
  message: (name) => `${name}_m.read(reader, reader.end(end))`,
  bytes: () => "reader.view(reader.end(end))",
  string: () => "reader.string(reader.end(end))",
  uint64: () => "reader.uint64()",
  uint53: () => "reader.uint53()",
  int64: () => "reader.int64()",
  uint32: () => "reader.varint32()",
  int32: () => "(reader.varint32() | 0)",
  double: () => "reader.double()",
  bool: () => "(reader.uint64() !== 0n)",
};

/** Code that writes `part` without its tag. Output is written backwards, so a length comes last. */
const writers: Readonly<Record<Field["kind"], (name: string) => string>> = {
  message: (name) =>
    `{ const before = writer.length; ${name}_m.write(writer, part); ` +
    "writer.varint32(writer.length - before); }",
  bytes: () => "writer.bytes(part); writer.varint32(part.length);",
  string: () =>
    "{ const before = writer.length; writer.string(part); writer.varint32(writer.length - before); }",
  uint64: () => "writer.varint64(part);",
  uint53: () => "writer.varint53(part);",
  int64: () => "writer.varint64(part);",
  uint32: () => "writer.varint32(part);",
  int32: () => "writer.int32(part);",
  double: () => "writer.double(part);",
  bool: () => "writer.varint32(part ? 1 : 0);",
};

/**
 * Validates field names, which become code. They come from this folder's tables, never from input.
 */
export function checkFields(fields: Declarations): void {
  const names = Object.keys(fields);
  for (const name of names) assert(fieldName.test(name), `field ${name} is not a plain name`);
  const numbers = new Set(Object.values(fields).map(({ number }) => number));
  assert(
    numbers.size === names.length,
    `two of the fields ${names.join(", ")} have the same number`,
  );
}

/** Compiles a decoder that sets every field. Fields missing on the wire get `Field.absent`. */
export function compileRead(fields: Fields, pass: Pass | null): Read {
  const blank = Object.keys(fields).map((name) => `${name}: ${name}_`);
  const cases = Object.entries(fields).flatMap(([name, field]) => casesOf(name, field));
  return compile(
    fields,
    `(reader, end) => {
      const value = { ${blank.join(", ")} };
      ${loopOf(cases, pass)}
      return value;
    }`,
    pass,
  ) as Read;
}

/** Compiles a oneof decoder that returns `{ type, value }` of the last member read, or null. */
export function compileChoiceRead(fields: Fields, pass: Pass | null): Read {
  const cases = Object.entries(fields).map(([name, field]) => {
    const value = `${countOf(field)}value = { type: "${name}", value: ${readers[field.kind](name)} };`;
    return `case ${tagOf(field)}: ${value} break;`;
  });
  return compile(
    fields,
    `(reader, end) => {
      let value = null;
      ${loopOf(cases, pass)}
      return value;
    }`,
    pass,
  ) as Read;
}

/** Compiles an encoder that writes from the last field to the first and omits absent ones. */
export function compileWrite(fields: Fields): Write {
  const parts = backwards(fields).map(([name, field]) => {
    const isGiven = `part !== undefined && part !== null && part !== ${name}_`;
    return `part = value.${name}; if (${isGiven}) { ${writeOf(name, field)} }`;
  });
  return compile(fields, `(writer, value) => { let part; ${parts.join("\n")} }`) as Write;
}

/** Compiles a oneof encoder for `{ type, value }`. */
export function compileChoiceWrite(fields: Fields): Write {
  const cases = Object.entries(fields).map(([name, field]) => {
    const tag = `writer.varint32(${tagOf(field)});`;
    return `case "${name}": ${writers[field.kind](name)} ${tag} break;`;
  });
  return compile(
    fields,
    `(writer, value) => {
      if (value === null) return;
      const part = value.value;
      switch (value.type) { ${cases.join("\n")} }
    }`,
  ) as Write;
}

function loopOf(cases: readonly string[], pass: Pass | null): string {
  return `while (reader.offset < end) {
      const tag = reader.varint32();
      switch (tag) {
        ${cases.join("\n")}
        default: ${pass === null ? "reader.skip(tag, end)" : "pass(reader, tag, end)"};
      }
    }
    reader.close(end);`;
}

function casesOf(name: string, field: Field): string[] {
  const item = readers[field.kind](name);
  if (!field.repeated) {
    return [`case ${tagOf(field)}: ${countOf(field)}value.${name} = ${item}; break;`];
  }
  const begin = `if (value.${name} === ${name}_) value.${name} = [];`;
  const add = `reader.countElement(); value.${name}.push(${item});`;
  const single = `case ${tagOf(field)}: { ${begin} ${add} break; }`;
  if (lengthKinds.has(field.kind)) return [single];
  // Repeated numbers may arrive packed or unpacked.
  const packed = `const packedEnd = reader.end(end);
    while (reader.offset < packedEnd) { ${add} }
    reader.close(packedEnd);`;
  return [single, `case ${packedTagOf(field)}: { ${begin} ${packed} break; }`];
}

function countOf(field: Field): string {
  return field.kind === "message" ? "reader.countElement(); " : "";
}

function writeOf(name: string, field: Field): string {
  const write = writers[field.kind](name);
  const tag = `writer.varint32(${tagOf(field)});`;
  if (!field.repeated) {
    // Other zero scalars equal the field's `absent`, but empty byte arrays are distinct objects.
    const isSent = field.kind === "bytes" && !field.explicit ? "if (part.length > 0) " : "";
    return `${isSent}{ ${write} ${tag} }`;
  }
  const each = (body: string) =>
    `for (let index = items.length - 1; index >= 0; index--) { const part = items[index]; ${body} }`;
  const items = "const items = part;";
  if (lengthKinds.has(field.kind)) return `${items} ${each(`${write} ${tag}`)}`;
  const end = `writer.varint32(writer.length - start); writer.varint32(${packedTagOf(field)});`;
  return `if (part.length > 0) { ${items} const start = writer.length; ${each(write)} ${end} }`;
}

function tagOf({ number, kind }: Field): number {
  if (kind === "double") return (number << 3) | fixed64Type;
  return (number << 3) | (lengthKinds.has(kind) ? lengthType : varintType);
}

function packedTagOf({ number }: Field): number {
  return (number << 3) | lengthType;
}

function backwards(fields: Fields): [string, Field][] {
  return Object.entries(fields).sort(([, a], [, b]) => b.number - a.number);
}

/** In `code`, `name_` is a field's absent value and `name_m` is its message codec. */
function compile(fields: Fields, code: string, pass: Pass | null = null): unknown {
  const entries = Object.entries(fields);
  const parameters = entries.flatMap(([name]) => [`${name}_`, `${name}_m`]);
  const values = entries.flatMap(([, { absent, message }]) => [absent, message]);
  return new Function("pass", ...parameters, `"use strict"; return ${code};`)(pass, ...values);
}
