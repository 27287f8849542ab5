// Serves watch streams. A stream produces a reply only when the client has taken the previous one.

import type { Clock } from "@sampan/env";
import type { WatchRequest } from "../../proto/etcdserverpb.ts";
import { etcdError } from "./errors.ts";
import type { EtcdStore } from "./store.ts";
import { Watchers, type WatchReply } from "./watchers.ts";

/** The limits of all clients together. */
const watchesMax = 10_000;
const streamsMax = 10_000;
/** etcd's default. */
const progressIntervalMs = 10 * 60 * 1_000;

type Requests = AsyncIterable<WatchRequest> | Iterable<WatchRequest>;

export class WatchStreams {
  readonly #clock: Clock;
  readonly #store: EtcdStore;
  /** The function that wakes each open stream. */
  readonly #streams = new Map<Watchers, () => void>();
  #isClosed = false;

  constructor(clock: Clock, store: EtcdStore) {
    this.#clock = clock;
    this.#store = store;
    store.subscribe(() => this.#wakeAll());
  }

  /** Returns whether any client watches the key. */
  covers(name: string): boolean {
    return [...this.#streams.keys()].some((watchers) => watchers.covers(name));
  }

  /** Ends all streams with an error that makes clients resume their watches elsewhere. */
  close(): void {
    this.#isClosed = true;
    this.#wakeAll();
  }

  /** Yields replies until the signal is aborted, even after the last request. */
  async *serve(requests: Requests, signal: AbortSignal): AsyncGenerator<WatchReply> {
    if (this.#streams.size >= streamsMax) throw etcdError("too-many-requests");
    const watchers = new Watchers(this.#store.state);
    let resume = (): void => undefined;
    const wake = (): void => resume();
    const inbox = new Inbox(requests, wake);
    let isProgressDue = false;
    const startTimer = () =>
      this.#clock.timer(progressIntervalMs, () => {
        isProgressDue = true;
        wake();
      });
    let timer = startTimer();
    this.#streams.set(watchers, wake);
    signal.addEventListener("abort", wake);
    try {
      while (!signal.aborted) {
        if (this.#isClosed) throw etcdError("stopped");
        const request = inbox.take();
        // Events that were committed before a request precede its reply.
        const { revision } = this.#store.state;
        while (watchers.sentRevision < revision) yield* watchers.poll();
        if (request !== undefined) {
          const reply = this.#answer(watchers, request);
          if (reply !== null) yield reply;
        } else if (isProgressDue) {
          isProgressDue = false;
          timer = startTimer();
          yield* watchers.notifications();
        } else if (!inbox.isReady && !signal.aborted && !this.#isClosed) {
          if (watchers.sentRevision < this.#store.state.revision) continue;
          await new Promise<void>((resolve) => {
            resume = resolve;
          });
        }
      }
    } finally {
      timer.cancel();
      this.#streams.delete(watchers);
      signal.removeEventListener("abort", wake);
    }
  }

  #answer(watchers: Watchers, request: WatchRequest): WatchReply | null {
    if (request === null) return null;
    if (request.type === "progress") return watchers.progress();
    if (request.type === "cancel") return watchers.cancel(request.value.watchId);
    const count = [...this.#streams.keys()].reduce((sum, { size }) => sum + size, 0);
    if (count < watchesMax) return watchers.create(request.value);
    return watchers.refuse(`cannot create a watch: ${watchesMax} exist`);
  }

  #wakeAll(): void {
    for (const wake of this.#streams.values()) wake();
  }
}

/** Reads one request ahead, so that a stream can wait for requests and events at once. */
class Inbox {
  readonly #requests: AsyncIterator<WatchRequest> | Iterator<WatchRequest>;
  readonly #wake: () => void;
  #held: { readonly request: WatchRequest } | { readonly error: unknown } | null = null;

  constructor(requests: Requests, wake: () => void) {
    this.#requests =
      Symbol.asyncIterator in requests
        ? requests[Symbol.asyncIterator]()
        : requests[Symbol.iterator]();
    this.#wake = wake;
    void this.#read();
  }

  get isReady(): boolean {
    return this.#held !== null;
  }

  /** Returns undefined if no request has arrived. Throws if the requests have failed. */
  take(): WatchRequest | undefined {
    const held = this.#held;
    if (held === null) return undefined;
    if ("error" in held) throw held.error;
    this.#held = null;
    void this.#read();
    return held.request;
  }

  async #read(): Promise<void> {
    try {
      const step = await this.#requests.next();
      if (step.done !== true) this.#held = { request: step.value };
    } catch (error) {
      this.#held = { error };
    }
    this.#wake();
  }
}
