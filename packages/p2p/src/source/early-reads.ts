// Lets one request both authorize a client and read its blob. If a whole read is expected, `find` requests
// the blob instead of its first byte, and the response waits here, unread, for that read.
//
// A response is given only to a read from the same repository. That read may be another client's, as the
// swarm that it fills is every authorized client's.

import { type Clock, err, ok, type Timer } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import type { BoundedCache } from "@sampan/env/cache";
import type { HttpResponse } from "@sampan/oci/remote";
import type { BlobRequest } from "../wire/messages.ts";
import type { SourceResponse } from "./refusals.ts";
import { askForRange, bodyOf, find, isExactly, type Reading, read } from "./registry-blobs.ts";
import { type Ask, readRefusal } from "./registry-responses.ts";
import type { FoundBlob } from "./source.ts";

/** A response that no read takes within this time is closed. It has cost a socket's buffers of traffic. */
export const unclaimedMs = 2_000;
/** At these limits, `find` requests one byte. The first leaves the reads within a registry's slots. */
export const perRegistryMax = 8;
const totalMax = 64;

interface EarlyRead {
  readonly registry: string;
  readonly bytes: number;
  readonly closing: AbortController;
  /** Resolves when `response` is set, or the entry is deleted. */
  readonly answered: Promise<void>;
  response?: HttpResponse;
  timer?: Timer;
}

export class EarlyReads {
  readonly #clock: Clock;
  readonly #ask: Ask;
  readonly #measured: BoundedCache<string, number>;
  readonly #reads = new Map<string, EarlyRead>();

  constructor(clock: Clock, ask: Ask, measured: BoundedCache<string, number>) {
    this.#clock = clock;
    this.#ask = ask;
    this.#measured = measured;
  }

  async find(
    wanted: BlobRequest,
    signal: AbortSignal,
    wholeBytes = 0,
  ): Promise<SourceResponse<FoundBlob>> {
    const isEarly = wholeBytes > 0 && !signal.aborted && this.#hasRoom(wanted);
    const found = isEarly ? await this.#open(wanted, wholeBytes, signal) : null;
    return found ?? (await find(this.#ask, this.#measured, wanted, signal));
  }

  async read(reading: Reading): Promise<SourceResponse<AsyncIterable<Uint8Array>>> {
    const { range, signal, wanted } = reading;
    const key = keyOf(wanted);
    const early = this.#reads.get(key);
    const isWhole = range.start === 0 && range.end === early?.bytes;
    if (isWhole) await unlessAborted(early.answered, signal);
    if (!isWhole || early.response === undefined || this.#reads.get(key) !== early)
      return await read(this.#ask, this.#measured, reading);
    this.#reads.delete(key);
    early.timer?.cancel();
    using stack = new DisposableStack();
    stack.use(follow(signal, early.closing));
    const body = await bodyOf(this.#ask, this.#measured, reading, early.response);
    return body.ok ? ok(disposing(body.value, stack.move())) : body;
  }

  close(): void {
    for (const [key, early] of this.#reads) this.#drop(key, early);
  }

  #hasRoom(wanted: BlobRequest): boolean {
    if (this.#reads.size >= totalMax || this.#reads.has(keyOf(wanted))) return false;
    const same = [...this.#reads.values()].filter(({ registry }) => registry === wanted.registry);
    return same.length < perRegistryMax;
  }

  /** Returns null if the response leaves a doubt, which the request for one byte then settles. */
  async #open(
    wanted: BlobRequest,
    bytes: number,
    signal: AbortSignal,
  ): Promise<SourceResponse<FoundBlob> | null> {
    const key = keyOf(wanted);
    const { promise: answered, resolve } = Promise.withResolvers<void>();
    const closing = new AbortController();
    const early: EarlyRead = { registry: wanted.registry, bytes, closing, answered };
    this.#reads.set(key, early);
    using _ = follow(signal, closing);
    try {
      const whole = { wanted, range: { start: 0, end: bytes }, signal: closing.signal };
      const asked = await askForRange(this.#ask, whole);
      if (!asked.ok) return asked;
      const { offer, response } = asked.value;
      // The status 416 may only mean that the expected size is wrong.
      if (response.status >= 300 && response.status !== 416)
        return err(await readRefusal(response));
      const isBlob = isExactly(this.#measured, { wanted, response, bytes });
      // A registry with ranges may also answer 200 if the range is the whole blob.
      if (!isBlob && response.status !== 200) return null;
      early.response = response;
      early.timer = this.#clock.timer(unclaimedMs, () => this.#drop(key, early));
      return isBlob ? ok({ bytes, ranges: true, ...offer }) : null;
    } finally {
      if (early.response === undefined) this.#drop(key, early);
      resolve();
    }
  }

  #drop(key: string, early: EarlyRead): void {
    if (this.#reads.get(key) === early) this.#reads.delete(key);
    early.timer?.cancel();
    early.closing.abort();
  }
}

function keyOf({ digest, registry, repository }: BlobRequest): string {
  return JSON.stringify([registry.toLowerCase(), repository, digest]);
}

/** Aborts `follower` with `signal`, until the result is disposed. */
function follow(signal: AbortSignal, follower: AbortController): Disposable {
  const abort = (): void => follower.abort(signal.reason);
  if (signal.aborted) abort();
  signal.addEventListener("abort", abort);
  return { [Symbol.dispose]: () => signal.removeEventListener("abort", abort) };
}

async function* disposing(
  chunks: AsyncIterable<Uint8Array>,
  resource: Disposable,
): AsyncGenerator<Uint8Array> {
  using _ = resource;
  yield* chunks;
}
