// hot path
// The BatchCommands stream to one store. Requests that are ready at the same time share a frame.

import { type Clock, IoError, type Timer } from "@sampan/env";
import type { Draft } from "../../proto/message.ts";
import {
  type BatchCommandsRequest,
  type CommandRequest,
  type CommandResponse,
  Tikv,
} from "../../proto/tikvpb.ts";
import type { RpcConnection } from "../transport.ts";

/** The same limit as in TiKV's official clients. */
const frameRequestsMax = 128;
/** The limit of requests in flight. More are rejected as `busy`. */
const openMax = 65_536;
/** After this long without a response, send a keepalive: requests may just be waiting for locks. */
const silenceMsMax = 3_000;
/** A store that does not respond to the keepalive within this time is considered down. */
const keepaliveMsMax = 5_000;
/**
 * The number of microtasks to wait before sending a frame. Callers that got a response send their
 * next request a few microtasks later, and waiting for them costs far less than another frame.
 */
const gatherSteps = 12;

interface Open {
  readonly resolve: (response: CommandResponse | null) => void;
  readonly reject: (error: unknown) => void;
}

export class CommandStream {
  readonly #clock: Clock;
  readonly #ender = new AbortController();
  readonly #open = new Map<bigint, Open>();
  #requests: Draft<CommandRequest>[] = [];
  #requestIds: bigint[] = [];
  #lastId = 0n;
  #wake: () => void = () => undefined;
  #hasEnded = false;
  #silence: Timer | null = null;

  constructor(clock: Clock, connection: RpcConnection) {
    this.#clock = clock;
    const calls = connection.client(Tikv);
    void this.#receive(calls.BatchCommands(this.#frames(), { signal: this.#ender.signal }));
  }

  /** If true, the caller must open a new stream. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /**
   * Returns null if the store does not support the command. Fails if the stream breaks; the request
   * may then have been applied, unless the error code is `store-gone`.
   */
  send(
    request: Draft<CommandRequest>,
    signal: AbortSignal | undefined,
  ): Promise<CommandResponse | null> {
    // The stream may have ended since the caller chose it, and the request would never complete.
    if (this.#hasEnded) throw new IoError("store-gone", "the connection to the store was lost");
    if (this.#open.size >= openMax) {
      throw new IoError(
        "busy",
        `too many requests in flight to one store: the limit is ${openMax}`,
      );
    }
    const id = this.#push(request);
    this.#silence ??= this.#clock.timer(silenceMsMax, () => this.#sendKeepalive());
    return new Promise((resolve, reject) => {
      if (signal === undefined) {
        this.#open.set(id, { resolve, reject });
        return;
      }
      const abort = () => {
        this.#open.delete(id);
        reject(signal.reason);
      };
      const settled = () => signal.removeEventListener("abort", abort);
      this.#open.set(id, {
        resolve: (response) => {
          settled();
          resolve(response);
        },
        reject: (error) => {
          settled();
          reject(error);
        },
      });
      signal.addEventListener("abort", abort);
    });
  }

  #push(request: Draft<CommandRequest>): bigint {
    this.#lastId += 1n;
    this.#requests.push(request);
    this.#requestIds.push(this.#lastId);
    this.#wake();
    return this.#lastId;
  }

  /**
   * Sends a keepalive. Any frame from the store cancels the timer, so its response is not tracked.
   */
  #sendKeepalive(): void {
    this.#push({ type: "empty", value: {} });
    this.#silence = this.#clock.timer(keepaliveMsMax, () =>
      this.end("the store is not responding"),
    );
  }

  /** Ends the stream and fails all requests in flight. */
  end(reason: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#silence?.cancel();
    this.#ender.abort(reason);
    this.#wake();
    if (this.#open.size === 0) return;
    const lost = new Error("the connection to the store was lost", { cause: reason });
    for (const { reject } of this.#open.values()) reject(lost);
    this.#open.clear();
  }

  async *#frames(): AsyncGenerator<Draft<BatchCommandsRequest>> {
    while (!this.#hasEnded) {
      if (this.#requests.length === 0) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
      for (let step = 0; step < gatherSteps; step += 1) await null;
      if (this.#requests.length === 0) continue;
      yield {
        requests: this.#requests.splice(0, frameRequestsMax),
        requestIds: this.#requestIds.splice(0, frameRequestsMax),
      };
    }
  }

  async #receive(frames: ReturnType<Calls["BatchCommands"]>): Promise<void> {
    try {
      for await (const { responses, requestIds } of frames) {
        this.#silence?.cancel();
        this.#silence = null;
        for (const [index, id] of requestIds.entries()) {
          const open = this.#open.get(id);
          this.#open.delete(id);
          open?.resolve(responses[index] ?? null);
        }
        if (this.#open.size > 0) {
          this.#silence = this.#clock.timer(silenceMsMax, () => this.#sendKeepalive());
        }
      }
      this.end("the store ended the stream");
    } catch (error) {
      this.end(error);
    }
  }
}

type Calls = ReturnType<typeof callsOf>;
const callsOf = (connection: RpcConnection) => connection.client(Tikv);
