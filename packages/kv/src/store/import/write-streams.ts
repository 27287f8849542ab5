// Limits the number of importers' `Write` streams, and so their memory. A further stream is refused and
// does not wait: an importer writes to all stores of a region in step, so two could wait for each other.

import type { Clock } from "@sampan/env";
import { type Call, CallRefused } from "../../rpc/handlers.ts";

/** What a client may send ahead on a stream. */
const streamBytes = 2 ** 20;
/** At the limit, a stream that has sent nothing for this long is reset. */
const idleMsMax = 30_000;

export class WriteStreams {
  readonly #clock: Clock;
  readonly #countMax: number;
  readonly #open = new Set<{ readonly call: Call; activeMs: number }>();

  constructor(clock: Clock, memoryBytes: number) {
    this.#clock = clock;
    this.#countMax = Math.ceil(memoryBytes / streamBytes);
  }

  async run<Request, Reply>(
    requests: AsyncIterable<Request>,
    call: Call,
    serve: (requests: AsyncIterable<Request>) => Promise<Reply>,
  ): Promise<Reply> {
    const clock = this.#clock;
    const stream = { call, activeMs: clock.monotonic() };
    if (this.#open.size >= this.#countMax) {
      for (const other of this.#open) {
        if (stream.activeMs - other.activeMs > idleMsMax) other.call.outbox?.reset();
      }
      // Importers retry after this status.
      const reason = `the store is already receiving ${this.#countMax} files; try again later`;
      throw new CallRefused("unavailable", `cannot import: ${reason}`);
    }
    async function* timed(): AsyncIterable<Request> {
      for await (const request of requests) {
        stream.activeMs = clock.monotonic();
        yield request;
      }
    }
    this.#open.add(stream);
    try {
      return await serve(timed());
    } finally {
      this.#open.delete(stream);
    }
  }
}
