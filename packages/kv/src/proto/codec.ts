// The interface of a protobuf message's codec.

import type { Result } from "@sampan/env";
import type { WireReader } from "./reader.ts";
import type { WireWriter } from "./writer.ts";

/** An encoder's input: the message with all fields optional, at any depth. */
export type Draft<Value> = Value extends Uint8Array | string | number | bigint | boolean | null
  ? Value
  : Value extends readonly (infer Item)[]
    ? readonly Draft<Item>[]
    : Value extends { readonly type: infer Type extends string; readonly value: infer Chosen }
      ? { readonly type: Type; readonly value: Draft<Chosen> }
      : { readonly [Name in keyof Value]?: Draft<Value[Name]> | undefined };

export interface DecodeError {
  readonly code: "malformed-message";
  /** The message's name, the problem and its byte offset. */
  readonly text: string;
}

export interface Message<Value> {
  /** The full protobuf name, including the package. */
  readonly name: string;
  /** Bytes fields of the result are views of `bytes`. Unknown fields are skipped. */
  decode(bytes: Uint8Array): Result<Value, DecodeError>;
  /**
   * If it is present, a server's stream passes all messages that have arrived as one value. `bounds` has
   * the start and the end of each.
   */
  readonly decodeSeveral?: (bytes: Uint8Array, bounds: readonly number[]) => Value;
  encode(value: Draft<Value>): Buffer;
  /** Reads up to `end`. Used by messages that embed this one. */
  read(reader: WireReader, end: number): Value;
  /** Used by messages that embed this one. */
  write(writer: WireWriter, value: Draft<Value>): void;
}
