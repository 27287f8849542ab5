// Bounds the memory of responses, both while they are built and while clients download them.
// Anonymous and authenticated requests have separate limits, so that anonymous clients cannot lock
// users out.

import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Semaphore } from "@sampan/env/async";
import type { MemoryBudget, MemoryGrant } from "@sampan/env/memory";
import { failed } from "./failure.ts";
import type { ApiReply } from "./route.ts";

const MiB = 1024 * 1024;

export const responseBytesMax = 32 * MiB;
/** The total size of the responses that are being built or sent. A small memory budget lowers it. */
export const bufferedBytesMax = 64 * MiB;
/** Smaller responses are never rejected; the limit on connections bounds their total. */
const uncountedBytesMax = 64 * 1024;

/** Concurrent reads. A search has `q` or `sort`, so it may scan a whole list. */
const concurrency = { read: 8, search: 4 } as const;
/** Further reads of a kind receive 503. */
const waitingMax = 1_000;

/** Aborts a handler whose response does not fit. */
export class ResponseLimitError extends Error {
  override readonly name = "ResponseLimitError";
  readonly reply: ApiReply;

  constructor(reply: ApiReply) {
    super("the response exceeds a memory limit");
    this.reply = reply;
  }
}

const retryLater = (message: string): ApiReply =>
  failed("unavailable", `${message}; retry later`, { "Retry-After": "1" });

/** The limits of one class of clients. */
export class ResponseLimits {
  readonly #running = {
    read: new Semaphore(concurrency.read),
    search: new Semaphore(concurrency.search),
  };
  readonly #reserved = new Map<ServerResponse, number>();
  readonly #responsesOf = new WeakMap<Socket, Set<ServerResponse>>();
  #bufferedBytes = 0;
  readonly #budget: MemoryBudget;
  readonly #grants = new Map<ServerResponse, MemoryGrant>();

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  /** Runs the handler of a read when there is capacity, unless the client has disconnected by then. */
  async run<Body = never>(
    kind: keyof typeof concurrency,
    response: ServerResponse,
    handle: () => Promise<ApiReply<Body>>,
  ): Promise<ApiReply<Body>> {
    const running = this.#running[kind];
    if (running.waiting >= waitingMax) return retryLater("too many requests are waiting");
    return running.run(1, async () => (isClosed(response) ? disconnected() : handle()));
  }

  /**
   * Raises the response's reservation to `bytes`. It ends when the response has been sent or the
   * connection closes. Throws `ResponseLimitError`, and releases the reservation, if it does not fit.
   */
  reserve(response: ServerResponse, bytes: number): void {
    const before = this.#reserved.get(response) ?? 0;
    if (bytes <= Math.max(before, uncountedBytesMax)) return;
    const rejection = this.#rejectionOf(response, bytes, before);
    if (rejection !== null) {
      this.#release(response);
      throw new ResponseLimitError(rejection);
    }
    if (before === 0) this.#releaseOnClose(response);
    this.#reserved.set(response, bytes);
    const earlier = this.#grants.get(response);
    this.#grants.set(response, this.#budget.charge("optional", bytes));
    earlier?.release();
    this.#bufferedBytes += bytes - before;
  }

  #rejectionOf(response: ServerResponse, bytes: number, before: number): ApiReply | null {
    if (isClosed(response)) return disconnected();
    if (bytes > responseBytesMax) {
      const limit = `${responseBytesMax / MiB} MiB`;
      return failed("bad-request", `the response would exceed ${limit}; use a smaller page_size`);
    }
    const othersBytes = this.#bufferedBytes - before;
    const bytesMax = Math.min(bufferedBytesMax, this.#budget.bytes / 4);
    const fits = othersBytes === 0 || othersBytes + bytes <= bytesMax;
    return fits ? null : retryLater("too many large responses are in flight");
  }

  #releaseOnClose(response: ServerResponse): void {
    // A pipelined response that is still queued emits no event when its connection closes.
    const { socket } = response.req;
    const responses = this.#responsesOf.get(socket) ?? new Set();
    if (!this.#responsesOf.has(socket)) {
      this.#responsesOf.set(socket, responses);
      socket.once("close", () => {
        for (const each of responses) this.#release(each);
      });
    }
    responses.add(response);
    response.once("close", () => {
      responses.delete(response);
      this.#release(response);
    });
  }

  #release(response: ServerResponse): void {
    this.#bufferedBytes -= this.#reserved.get(response) ?? 0;
    this.#reserved.delete(response);
    this.#grants.get(response)?.release();
    this.#grants.delete(response);
  }
}

const isClosed = (response: ServerResponse): boolean => response.req.socket.destroyed;

const disconnected = (): ApiReply => retryLater("the connection was closed");
