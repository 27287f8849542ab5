// The formats of the part of a key that follows its table's prefix. Each is prefix-free and
// order-preserving, so keys sort field by field and no key is a prefix of another in its table.
//
// A segment is a latin1 string with one character per byte. Concatenating such strings and
// converting the result once is the cheapest way to build a key in V8. Hot path.

import { assert } from "@sampan/env";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { ProjectName } from "../core/project-name.ts";
import {
  digestSegment,
  fallingSegment,
  type KeyReader,
  textSegment,
  u8Segment,
  u32Segment,
  u64Segment,
} from "./key-segments.ts";

export interface KeyFormat<Id> {
  /** Of an object, it encodes the fields up to the first that is undefined. */
  encode(id: Id): string;
  decode(segments: KeyReader): Id;
}

/** For a table that has one record, whose ID is null. */
export const single: KeyFormat<null> = { encode: () => "", decode: () => null };

export const u8: KeyFormat<number> = { encode: u8Segment, decode: (key) => key.u8() };
export const u32: KeyFormat<number> = { encode: u32Segment, decode: (key) => key.u32() };
export const u64: KeyFormat<bigint> = { encode: u64Segment, decode: (key) => key.u64() };

/** An integer up to 2^53 - 1 in eight bytes, such as a time in milliseconds. */
export const rising: KeyFormat<number> = {
  encode: (value) => u64Segment(BigInt(value)),
  decode: (key) => Number(key.u64()),
};

/** Like `rising`, in descending order. */
export const falling: KeyFormat<number> = {
  encode: fallingSegment,
  decode: (key) => key.falling(),
};

export const text: KeyFormat<string> = { encode: textSegment, decode: (key) => key.text() };
export const digest: KeyFormat<Digest> = { encode: digestSegment, decode: (key) => key.digest() };

// Only parsed names are ever encoded, so the decoded ones are valid.
export const project = text as KeyFormat<ProjectName>;
export const repository = text as KeyFormat<RepositoryName>;
export const tag = text as KeyFormat<Tag>;

/** One byte that stands for a name. The numbers are stored. */
export function oneOf<Name extends string>(
  numbers: Readonly<Record<Name, number>>,
): KeyFormat<Name> {
  const names = new Map(Object.keys(numbers).map((name) => [numbers[name as Name], name as Name]));
  return {
    encode: (name) => u8Segment(numbers[name]),
    decode(key) {
      const name = names.get(key.u8());
      assert(name !== undefined, "a key holds an unknown kind");
      return name;
    },
  };
}

/** An object whose fields are stored in the order in which they are listed here. */
export function fields<Id extends object>(
  formats: {
    readonly [Name in keyof Id]: KeyFormat<Id[Name]>;
  },
): KeyFormat<Readonly<Id>> {
  const names = Object.keys(formats) as (keyof Id)[];
  return {
    encode(id) {
      let segments = "";
      for (const name of names) {
        const value = id[name];
        if (value === undefined) break;
        segments += formats[name].encode(value);
      }
      return segments;
    },
    decode(key) {
      const id = {} as Id;
      for (const name of names) id[name] = formats[name].decode(key);
      return id;
    },
  };
}

export const byManifest = fields({ repository, digest });
