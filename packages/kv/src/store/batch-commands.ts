// hot path
// The BatchCommands stream, which carries most client requests, often over a hundred per frame.
// Requests are handled independently, and all ready responses are sent together, in any order.
// Backpressure: if the client does not read its responses, the store stops reading requests.

import type { Draft } from "../proto/codec.ts";
import type { HealthFeedback } from "../proto/kvrpcpb.ts";
import type {
  BatchCommandsRequest,
  BatchCommandsResponse,
  CommandResponse,
} from "../proto/tikvpb.ts";
import type { Call } from "../rpc/handlers.ts";
import { commandTable } from "./commands.ts";
import type { Dispatcher } from "./dispatch.ts";
import { EncodedRequests } from "./encoded-requests.ts";
import { FloodFilter } from "./flood-filter.ts";
import { refusedCommand } from "./refused-fields.ts";
import { responseBytes } from "./response-size.ts";
import { waitersMax } from "./transactional/lock-waits.ts";

/**
 * Limit per stream on requests in flight plus unsent responses. At the limit, reading pauses. Lock waiters
 * alone must not reach it, because the commit that they wait for may follow in the same stream.
 */
const openMax = waitersMax + 1_024;
/** Reading also pauses at this many bytes of unsent responses (see `response-size.ts`). */
const unsentBytesMax = 32 * 1024 * 1024;
/**
 * Limit on in-flight requests whose responses may be large and come on top of that byte limit. Each
 * blocks the event loop for a millisecond or more, and a timestamp request to the same process
 * waits for all that are runnable.
 */
const largeOpenMax = 16;
/** A frame ends with the response that reaches this size, because clients limit a message's size. */
const frameBytesMax = 2 * 1024 * 1024;

type Target = Pick<Dispatcher, "dispatch" | "flood">;

export function batchCommands(
  dispatcher: Target,
  frames: AsyncIterable<BatchCommandsRequest>,
  call: Call,
): AsyncIterable<Draft<BatchCommandsResponse>> {
  const stream = new BatchStream(dispatcher, call);
  void stream.read(frames, call);
  return stream.frames();
}

class BatchStream {
  readonly #dispatcher: Target;
  readonly #call: Call;
  readonly #filter: FloodFilter;
  #responses: Draft<CommandResponse | null>[] = [];
  #requestIds: bigint[] = [];
  /** client-go reads the feedback from the frame, not from the response to its request. */
  #healthFeedback: Draft<HealthFeedback> | null = null;
  /** The requests of the frame that is being read, if it is large. It takes memory until they end. */
  #frameWork: Promise<object>[] | null = null;
  #open = 0;
  #largeOpen = 0;
  /** The size of `#responses` plus the frame that is being sent. */
  #unsentBytes = 0;
  #isReading = true;
  #failure: { readonly cause: unknown } | null = null;
  /** Wakes the reader and the sender. It is null if neither is waiting. */
  #change: { readonly happened: Promise<void>; readonly notify: () => void } | null = null;

  constructor(dispatcher: Target, call: Call) {
    this.#dispatcher = dispatcher;
    const { outbox, signal } = call;
    const unsentBytes = () => (signal.aborted ? 0 : this.#unsentBytes);
    this.#call = {
      signal,
      outbox: outbox && { connection: outbox.connection, unsentBytes, reset: () => outbox.reset() },
    };
    this.#filter = new FloodFilter(dispatcher.flood, {
      serve: (requests, from) => this.#serveBundle(requests, from),
      respond: (id, response) => this.#respond(id, response),
    });
    call.signal.addEventListener("abort", () => this.#notifyChange());
  }

  async read(frames: AsyncIterable<BatchCommandsRequest>, { keepRoom }: Call): Promise<void> {
    const { queue } = this.#dispatcher.flood;
    try {
      for await (const frame of frames) {
        const requests = new EncodedRequests(frame);
        const leave = keepRoom?.() ?? null;
        this.#frameWork = leave && [];
        let next = this.#accept(requests, 0);
        while (next < requests.count) {
          await this.#changed();
          next = this.#accept(requests, next);
        }
        if (this.#frameWork !== null) void Promise.allSettled(this.#frameWork).then(leave);
        this.#frameWork = null;
        const pause = queue.pauseReading();
        if (pause !== null) await pause;
      }
    } catch (cause) {
      this.#failure ??= { cause };
    }
    this.#isReading = false;
    this.#notifyChange();
  }

  async *frames(): AsyncGenerator<Draft<BatchCommandsResponse>> {
    for (;;) {
      if (this.#failure !== null) throw this.#failure.cause;
      if (this.#responses.length > 0) {
        const { count, bytes } = this.#nextFrame();
        // The consumer resumes the generator only once the frame is sent and the client can take
        // more.
        yield this.#take(count);
        this.#unsentBytes -= bytes;
        this.#notifyRoom();
      } else if (this.#isReading || this.#open > 0 || this.#filter.hasWaiting)
        await this.#changed();
      else return;
    }
  }

  /** Takes requests until the stream is full, and returns the index of the first one that is left. */
  #accept(requests: EncodedRequests, from: number): number {
    let index = from;
    while (index < requests.count && this.#largeOpen < largeOpenMax && !this.#isFull()) {
      index = this.#filter.takeExcess(requests, index);
      if (index === requests.count) break;
      this.#handle(requests, index);
      index += 1;
    }
    this.#filter.flush();
    return index;
  }

  /** No bundled command is marked `mayBeLarge`, so a bundle does not wait for those that are. */
  #serveBundle(requests: EncodedRequests, from: number): number {
    let index = from;
    try {
      for (; index < requests.count && !this.#isFull(); index++) this.#handle(requests, index);
      return index;
    } catch (cause) {
      this.#failure ??= { cause };
      this.#notifyChange();
      return requests.count;
    }
  }

  #isFull(): boolean {
    return this.#open + this.#responses.length >= openMax || this.#unsentBytes >= unsentBytesMax;
  }

  /** A request that is served from memory needs no promise; its response joins the next frame. */
  #handle(requests: EncodedRequests, index: number): void {
    const id = requests.id(index);
    const request = requests.decode(index);
    const { refusal } = requests.reader;
    this.#open += 1;
    try {
      // Like TiKV, send an empty response to an unknown command, or the client would hang.
      if (request === null) {
        this.#end(id, null);
        return;
      }
      const { type } = request;
      if (refusal !== null) {
        this.#end(id, { type, value: refusedCommand(request, refusal) } as Draft<CommandResponse>);
        return;
      }
      const isLarge = commandTable[type].mayBeLarge;
      if (isLarge) this.#largeOpen += 1;
      const end = (response: object) => {
        if (isLarge) this.#largeOpen -= 1;
        this.#unsentBytes += responseBytes(response);
        this.#end(id, { type, value: response } as Draft<CommandResponse>);
      };
      const response = this.#dispatcher.dispatch(request, this.#call);
      if (response instanceof Promise) {
        // A lock request may wait for a transaction whose prewrite needs the room.
        if (type !== "pessimisticLock") this.#frameWork?.push(response);
        response.then(end, (cause: unknown) => this.#fail(cause));
      } else end(response);
    } catch (cause) {
      this.#fail(cause);
    }
  }

  #end(id: bigint, response: Draft<CommandResponse> | null): void {
    if (response?.type === "getHealthFeedback") {
      this.#healthFeedback = response.value.healthFeedback ?? null;
    }
    this.#open -= 1;
    this.#respond(id, response);
  }

  #respond(id: bigint, response: Draft<CommandResponse> | null): void {
    this.#responses.push(response);
    this.#requestIds.push(id);
    this.#notifyChange();
  }

  #fail(cause: unknown): void {
    this.#failure ??= { cause };
    this.#open -= 1;
    this.#notifyChange();
  }

  #nextFrame(): { readonly count: number; readonly bytes: number } {
    if (this.#unsentBytes <= frameBytesMax) {
      return { count: this.#responses.length, bytes: this.#unsentBytes };
    }
    let count = 0;
    let bytes = 0;
    for (; count < this.#responses.length && bytes < frameBytesMax; count++) {
      bytes += responseBytes((this.#responses[count]?.value ?? {}) as object);
    }
    return { count, bytes };
  }

  #take(count: number): Draft<BatchCommandsResponse> {
    const healthFeedback = this.#healthFeedback;
    const frame = { responses: this.#responses, requestIds: this.#requestIds, healthFeedback };
    this.#healthFeedback = null;
    const isAll = count === frame.responses.length;
    this.#responses = isAll ? [] : frame.responses.splice(count);
    this.#requestIds = isAll ? [] : frame.requestIds.splice(count);
    this.#notifyRoom();
    return frame;
  }

  /** The reader wakes first, so that commits pass the bundles that have waited for room. */
  #notifyRoom(): void {
    this.#notifyChange();
    if (!this.#isFull()) this.#filter.resume();
  }

  #changed(): Promise<void> {
    if (this.#change === null) {
      let notify = (): void => undefined;
      const happened = new Promise<void>((resolve) => {
        notify = resolve;
      });
      this.#change = { happened, notify };
    }
    return this.#change.happened;
  }

  #notifyChange(): void {
    this.#change?.notify();
    this.#change = null;
  }
}
