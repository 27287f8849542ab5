// The download of a small file. It is kept in memory and written in one step, so it has nothing to resume.

import { addSpan, type Span } from "./ranges.ts";
import type { Unfinished } from "./transfer.ts";

export class SmallFile implements Unfinished {
  done: readonly Span[] = [];
  readonly #content: Uint8Array;
  readonly #save: (content: Uint8Array) => Promise<void>;

  constructor(bytes: number, save: (content: Uint8Array) => Promise<void>) {
    this.#content = new Uint8Array(bytes);
    this.#save = save;
  }

  async write(position: number, chunk: Uint8Array): Promise<void> {
    this.#content.set(chunk, position);
    if (chunk.length > 0) this.done = addSpan(this.done, [position, position + chunk.length]);
  }

  async *content(): AsyncIterable<Uint8Array> {
    yield this.#content;
  }

  publish(): Promise<void> {
    return this.#save(this.#content);
  }

  async checkpoint(): Promise<void> {}

  async close(): Promise<void> {}
}
