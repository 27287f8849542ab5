// One gRPC call on the server: runs its handler on an HTTP/2 stream, and ends it with a status
// (grpc/doc/PROTOCOL-HTTP2.md). Responses are not compressed.

import { setMaxListeners } from "node:events";
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2";
import type { Env, Timer } from "@sampan/env";
import { drained } from "./drained.ts";
import { acceptedEncodings, IncomingMessages, writeFramed } from "./framing.ts";
import { type Call, CallRefused, FieldRefused, type Outbox, statusCodes } from "./handlers.ts";
import type { Route } from "./routes.ts";

interface Status {
  readonly code: number;
  readonly message: string;
}

const ok: Status = { code: 0, message: "OK" };
const deadlineExceeded: Status = { code: 4, message: "Deadline exceeded" };
const internal: Status = { code: 13, message: "internal server error; see the server's log" };

const responseHeaders = {
  ":status": 200,
  "content-type": "application/grpc+proto",
  "grpc-accept-encoding": acceptedEncodings,
};

/**
 * A stream that has no response by then gets its headers anyway. Until they arrive, a client keeps its
 * requests to resend them, and in grpc-js each of those can keep 64 KiB of Node's buffer pool alive.
 */
const headersMsMax = 1_000;

const timeoutPattern = /^(\d{1,16})([HMSmun])$/;
const unitMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** Serves the call that a new stream carries. */
export function serveCall(
  env: Env,
  routes: ReadonlyMap<string, Route>,
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
): void {
  if (!isOpen(stream)) return;
  if (headers["content-type"]?.startsWith("application/grpc") !== true) {
    stream.respond({ ":status": 415 }, { endStream: true });
    return;
  }
  const path = headers[":path"] ?? "";
  const route = routes.get(path);
  if (route === undefined) {
    const message = `the server does not implement the method ${path}`;
    sendStatus(stream, { code: statusCodes.unimplemented, message });
  } else void new ServerCall(env, route, stream, headers).run();
}

class ServerCall implements Outbox {
  readonly #env: Env;
  readonly #route: Route;
  readonly #stream: ServerHttp2Stream;
  readonly #timeout: string | null;
  readonly #userAgent: string | undefined;
  readonly #requests: IncomingMessages;
  /** It is created on first use, because most unary handlers ignore the signal. */
  #caller: AbortController | null = null;
  #deadline: Timer | null = null;
  #headersDue: Timer | null = null;
  #isOver = false;

  constructor(env: Env, route: Route, stream: ServerHttp2Stream, headers: IncomingHttpHeaders) {
    this.#env = env;
    this.#route = route;
    this.#stream = stream;
    this.#timeout = headers["grpc-timeout"]?.toString() ?? null;
    this.#userAgent = headers["user-agent"];
    const encoding = headers["grpc-encoding"]?.toString() ?? "identity";
    this.#requests = new IncomingMessages(stream, route.request, encoding, route);
    // A stream that the client resets emits `aborted` and then `end`, as if all requests were sent.
    for (const moment of ["aborted", "close"]) stream.on(moment, () => this.#end(null));
  }

  async run(): Promise<void> {
    const route = this.#route;
    try {
      if (this.#timeout !== null) {
        const expire = () => this.#end(deadlineExceeded);
        this.#deadline = this.#env.clock.timer(parseTimeoutMs(this.#timeout), expire);
      }
      if (route.streams) {
        this.#headersDue = this.#env.clock.timer(headersMsMax, () => this.#sendHeaders());
        const call = {
          signal: this.#signal(),
          outbox: this,
          keepRoom: () => this.#requests.keepRoom(),
        };
        for await (const response of route.answer(this.#requests, call)) {
          if (!this.#send(response) && !this.#isOver) await drained(this.#stream);
          if (this.#isOver) return;
        }
      } else {
        const request = await this.#onlyRequest();
        const signal = () => this.#signal();
        const call: Call = {
          userAgent: this.#userAgent,
          outbox: this,
          get signal() {
            return signal();
          },
        };
        this.#send(await route.answer(request, call));
      }
      this.#end(ok);
    } catch (error) {
      if (this.#isOver) return;
      const isAnswerable = error instanceof FieldRefused && !route.streams;
      const response = isAnswerable ? route.refuseField?.(error.message) : null;
      if (response) this.#send(response);
      this.#end(response ? ok : this.#statusOf(error));
    }
  }

  get connection(): object | undefined {
    return this.#stream.session;
  }

  unsentBytes(): number {
    return this.#stream.destroyed ? 0 : this.#stream.writableLength;
  }

  reset(): void {
    const reason = "the client has stopped reading its responses";
    this.#env.log.warn("reset a gRPC call", { path: this.#route.path, reason });
    this.#stream.once("error", () => undefined).destroy(new Error(reason));
  }

  async #onlyRequest(): Promise<unknown> {
    const first = await this.#requests.next();
    if (first.done !== true && (await this.#requests.next()).done === true) return first.value;
    throw new CallRefused("unimplemented", `${this.#route.path} takes exactly one request`);
  }

  #signal(): AbortSignal {
    if (this.#caller === null) {
      this.#caller = new AbortController();
      // Every request batched in a stream may add a listener.
      setMaxListeners(0, this.#caller.signal);
      if (this.#isOver) this.#caller.abort();
    }
    return this.#caller.signal;
  }

  // hot path
  /** Returns false if the client must read before more is sent, or the call has ended. */
  #send(response: object): boolean {
    const stream = this.#stream;
    if (!isOpen(stream)) this.#end(null);
    if (this.#isOver) return false;
    this.#sendHeaders();
    return writeFramed(stream, this.#route.response, response);
  }

  #sendHeaders(): void {
    const stream = this.#stream;
    if (!stream.headersSent && isOpen(stream))
      stream.respond(responseHeaders, { waitForTrailers: true });
  }

  /** The status is null if the client has gone. */
  #end(status: Status | null): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#deadline?.cancel();
    this.#headersDue?.cancel();
    if (status !== null && isOpen(this.#stream)) sendStatus(this.#stream, status);
    this.#caller?.abort();
    this.#requests.close();
  }

  #statusOf(error: unknown): Status {
    if (error instanceof CallRefused)
      return { code: statusCodes[error.status], message: error.message };
    this.#env.log.error("gRPC call failed", { path: this.#route.path, error });
    return internal;
  }
}

function isOpen(stream: ServerHttp2Stream): boolean {
  return !stream.destroyed && !stream.closed;
}

function sendStatus(stream: ServerHttp2Stream, { code, message }: Status): void {
  const trailers = { "grpc-status": code, "grpc-message": percentEncode(message) };
  if (stream.headersSent) {
    stream.once("wantTrailers", () => {
      if (isOpen(stream)) stream.sendTrailers(trailers);
    });
    stream.end();
  } else stream.respond({ ...responseHeaders, ...trailers }, { endStream: true });
}

/** The round trip through UTF-8 replaces lone surrogates, which `encodeURI` rejects. */
function percentEncode(text: string): string {
  return encodeURI(Buffer.from(text).toString());
}

function parseTimeoutMs(header: string): number {
  const [, count, unit = ""] = timeoutPattern.exec(header) ?? [];
  const ms = unitMs[unit];
  if (ms === undefined)
    throw new CallRefused("invalid-argument", `invalid grpc-timeout "${header}"`);
  return Number(count) * ms;
}
