// Sends the data frames of one link, and compresses those for which it saves time.

import type { Clock } from "@sampan/env";
import { type Compressor, looksCompressible } from "./compressor.ts";
import { LinkSpeed } from "./link-speed.ts";
import type { MessageOf } from "./messages.ts";

/** The compressor must be this many times as fast as the link, since the receiver has work too. */
const speedMargin = 1.25;

export interface FrameSink {
  /** Resolves when the frame has been written, with false if the link is closed. */
  write(message: MessageOf<"data" | "compressed-data">): Promise<boolean>;
  ping(number: number): void;
}

export class CompressingSender {
  readonly #clock: Clock;
  readonly #compressor: Compressor;
  readonly #sink: FrameSink;
  /** A new link counts as slow: on a fast one, that wastes only a few milliseconds. */
  readonly #link = new LinkSpeed();

  constructor(clock: Clock, compressor: Compressor, sink: FrameSink) {
    this.#clock = clock;
    this.#compressor = compressor;
    this.#sink = sink;
  }

  /** Sends one frame. Calls must not overlap. */
  async send(message: MessageOf<"data">): Promise<boolean> {
    if (!looksCompressible(message.content)) {
      this.#compressor.count("incompressible", message.content.length);
      return await this.#write(message);
    }
    const sent = await this.#write(await this.#frameFor(message));
    const number = this.#link.probe(this.#clock.monotonic());
    if (number !== null) this.#sink.ping(number);
    return sent;
  }

  pong(number: number): void {
    this.#link.answered(number, this.#clock.monotonic());
  }

  async #frameFor(message: MessageOf<"data">): Promise<MessageOf<"data" | "compressed-data">> {
    const bytes = message.content.length;
    if (this.#link.speed * speedMargin > this.#compressor.speed) {
      this.#compressor.count("fast_link", bytes);
      return message;
    }
    const content = await this.#compressor.compress(message.content);
    if (content === null) return message;
    const { channel, piece, offset } = message;
    return { type: "compressed-data", header: { channel, piece, offset }, bytes, content };
  }

  async #write(message: MessageOf<"data" | "compressed-data">): Promise<boolean> {
    const startMs = this.#clock.monotonic();
    const sent = await this.#sink.write(message);
    this.#link.wrote(message.content.length, this.#clock.monotonic() - startMs);
    return sent;
  }
}
