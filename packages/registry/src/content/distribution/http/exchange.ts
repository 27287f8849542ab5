// One HTTP exchange, exposed to handlers as a request whose body is pushed chunk by chunk. It
// tracks whether it is waiting for the client, so that only a stalled client is disconnected. Hot
// path.

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import { type Clock, IoError } from "@sampan/env";
import type { ChunkRelease } from "@sampan/env/chunk-release";
import { clientAddressOf, type NoteUser, noteUserOf, type OriginOf } from "../../../base/index.ts";
import type { DistributionRequest, RequestBody, TakeChunk } from "../request.ts";
import { BodyPace } from "./body-pace.ts";
import { ReadPause } from "./read-pause.ts";

export interface ExchangeOptions {
  readonly clock: Clock;
  readonly originOf: OriginOf;
  readonly chunks: ChunkRelease;
  /** The client waits for `100 Continue` before it sends the body. */
  readonly expectsContinue: boolean;
}

export class Exchange implements DistributionRequest, RequestBody {
  readonly method: string;
  readonly path: string;
  readonly query: string;
  /** True while waiting for the client to send the body or read the response. */
  waitsForClient = false;
  /** True if the connection was closed because the client stalled. */
  stalled = false;
  drained = false;
  /** True once the response was sent or abandoned. */
  done = false;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #originOf: OriginOf;
  readonly #chunks: ChunkRelease;
  readonly #clock: Clock;
  readonly #expectsContinue: boolean;

  constructor(request: IncomingMessage, response: ServerResponse, options: ExchangeOptions) {
    const url = request.url ?? "/";
    const mark = url.indexOf("?");
    this.method = request.method ?? "GET";
    this.path = mark === -1 ? url : url.slice(0, mark);
    this.query = mark === -1 ? "" : url.slice(mark + 1);
    this.#request = request;
    this.#response = response;
    this.#originOf = options.originOf;
    this.#chunks = options.chunks;
    this.#clock = options.clock;
    this.#expectsContinue = options.expectsContinue;
  }

  get headers(): IncomingHttpHeaders {
    return this.#request.headers;
  }

  get origin(): string {
    return this.#originOf(this.#request.headers);
  }

  get clientAddress(): string | null {
    return clientAddressOf(this.#request);
  }

  get noteUser(): NoteUser | undefined {
    return noteUserOf(this.#request);
  }

  get body(): RequestBody {
    return this;
  }

  get bytes(): number | null {
    const { headers } = this.#request;
    if (headers["transfer-encoding"] !== undefined) return null;
    return Number(headers["content-length"] ?? 0);
  }

  /** True if the client is still waiting for `100 Continue`. */
  get holdsBack(): boolean {
    return this.#expectsContinue && !this.drained;
  }

  drain(take: TakeChunk): Promise<void> {
    this.drained = true;
    if (this.#expectsContinue) this.#response.writeContinue();
    const request = this.#request;
    const pace = new BodyPace(this.#clock.monotonic());
    const readPause = new ReadPause(request.socket, this.#clock);
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void => {
        readPause.end();
        request.removeAllListeners("data");
        request.pause();
        this.waitsForClient = false;
        reject(error);
      };
      const resume = (): void => {
        this.waitsForClient = true;
        pace.resume(this.#clock.monotonic());
        request.resume();
      };
      if (request.destroyed) return fail(this.#gone(undefined));
      this.waitsForClient = true;
      request.on("data", (chunk: Buffer) => {
        let full: Promise<void> | null;
        try {
          if (pace.isTooSlow(chunk.byteLength, this.#clock.monotonic())) throw this.#tooSlow();
          full = take(chunk);
        } catch (error) {
          fail(error);
          return;
        }
        readPause.took(chunk.byteLength);
        if (full === null) {
          this.#chunks.release(chunk);
          return;
        }
        this.waitsForClient = false;
        pace.pause(this.#clock.monotonic());
        request.pause();
        full.then(() => {
          this.#chunks.release(chunk);
          resume();
        }, fail);
      });
      request.on("end", () => {
        this.waitsForClient = false;
        readPause.end();
        resolve();
      });
      request.on("error", (error) => fail(this.#gone(error)));
      request.on("close", () => {
        // Every request closes, and an error's stack trace is expensive.
        if (!request.readableEnded) fail(this.#gone(undefined));
      });
    });
  }

  #tooSlow(): IoError {
    return new IoError("stalled", "the client sent the request body too slowly");
  }

  #gone(cause: unknown): IoError {
    return this.stalled
      ? new IoError("stalled", "timed out waiting for the request body", cause)
      : new IoError("aborted", "the client disconnected", cause);
  }
}
