// Lets a program encode a large message itself, which can be much faster than building its objects.

import type { Message } from "./codec.ts";

/** A message as its bytes. A codec from `orEncoded` accepts it in place of the message's fields. */
export class Encoded {
  readonly chunks: readonly Buffer[];
  /** The spare buffers that hold the chunks. If there are any, a server may send the message only once. */
  readonly buffers: readonly Buffer[];

  constructor(chunks: readonly Buffer[], buffers: readonly Buffer[] = []) {
    this.chunks = chunks;
    this.buffers = buffers;
  }
}

export function orEncoded<Value>(plain: Message<Value>): Message<Value> {
  return {
    name: plain.name,
    definition: plain.definition,
    decode: (bytes) => plain.decode(bytes),
    read: (reader, end) => plain.read(reader, end),
    encode: (value) =>
      value instanceof Encoded ? Buffer.concat(value.chunks) : plain.encode(value),
    write(writer, value) {
      if (!(value instanceof Encoded)) return plain.write(writer, value);
      writer.adopt(value.buffers);
      for (let index = value.chunks.length - 1; index >= 0; index--) {
        writer.bytes(value.chunks[index] as Buffer);
      }
    },
  };
}
