// Relays requests from a worker to the main process, over a loopback port. A worker serves only
// pulls. Everything else depends on state that one process must hold: the lock and running hash of
// an upload, the count of wrong passwords, the supernode, and the health of the registry.

import { timingSafeEqual } from "node:crypto";
import {
  Agent,
  type ClientRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type ServerResponse,
  request as sendRequest,
} from "node:http";
import { type Env, errorMessage } from "@sampan/env";
import { clientAddressOf, type HttpHandler, pathOf } from "@sampan/registry";

export interface RelayTarget {
  readonly port: number;
  /** The main process trusts the client address that a worker reports, so workers authenticate. */
  readonly secret: string;
}

export const relayHost = "127.0.0.1";
const secretHeader = "x-sampan-worker";
/** Shorter than the server's keep-alive time, so that it never closes a connection being reused. */
const idleMs = 30_000;
const responseHeaderBytesMax = 64 * 1024;
/** How long the body of an answered request is discarded, so that the client can read the answer. */
const lingerMs = 5_000;
const hopHeaders = new Set(["connection", "keep-alive", "transfer-encoding"]);

/** Returns true for a read of /v2/ that concerns no upload and carries no password. Hot path. */
export function isPull(request: Pick<IncomingMessage, "method" | "url" | "headers">): boolean {
  if (request.method !== "GET" && request.method !== "HEAD") return false;
  const { authorization } = request.headers;
  if (authorization !== undefined && !/^bearer /i.test(authorization)) return false;
  const path = pathOf(request as IncomingMessage);
  // Only the main process hashes the pieces of a blob and makes deltas, so that each is done once.
  if (path.includes("/_sampan/")) return false;
  return path.startsWith("/v2/") && !path.includes("/blobs/uploads/");
}

/** The worker's end. The request's forwarding headers must have been sanitized. */
export function createRelay(env: Env, { port, secret }: RelayTarget): HttpHandler {
  const agent = new Agent({ keepAlive: true, timeout: idleMs });
  const responses = new WeakMap<IncomingMessage, ServerResponse>();

  function open(request: IncomingMessage): ClientRequest {
    // Trailers are not relayed, and Node's client throws if a body without chunks announces them.
    const { trailer: _, ...received } = request.headers;
    const headers: OutgoingHttpHeaders = {
      host: "",
      ...received,
      connection: "keep-alive",
      "x-forwarded-for": clientAddressOf(request) ?? "unknown",
      [secretHeader]: secret,
    };
    const { method, url: path } = request;
    const options = { agent, setHost: false, maxHeaderSize: responseHeaderBytesMax };
    return sendRequest({ host: relayHost, port, method, path, headers, ...options });
  }

  function relay(request: IncomingMessage, response: ServerResponse, expectsContinue: boolean) {
    let upstream: ClientRequest;
    try {
      upstream = open(request);
    } catch (error) {
      // Node's client rejects a few targets that its server accepts.
      env.log.debug("cannot relay a request", { error: errorMessage(error) });
      response.writeHead(400, { "content-length": 0, connection: "close" }).end();
      return;
    }
    let answer: IncomingMessage | null = null;
    // The client sees the main process close a connection, as it would without a worker.
    const abort = (): void => {
      if (answer?.complete !== true) response.destroy();
    };
    upstream.on("error", abort);
    if (expectsContinue) upstream.once("continue", () => response.writeContinue());
    upstream.once("response", (received) => {
      answer = received;
      received.on("error", abort);
      response.writeHead(received.statusCode ?? 502, received.statusMessage, endToEnd(received));
      // The first bytes of a stream may come much later than its headers.
      if (received.headers["content-length"] === undefined) response.flushHeaders();
      received.pipe(response);
    });
    response.once("close", () => {
      if (answer?.readableEnded === true && upstream.writableEnded) return;
      request.unpipe(upstream);
      upstream.destroy();
      discardBody(env, request);
    });
    const { "content-length": length, "transfer-encoding": encoding } = request.headers;
    if (length !== undefined || encoding !== undefined) upstream.flushHeaders();
    request.pipe(upstream);
  }

  return {
    handle(request, response, expectsContinue = false) {
      responses.set(request, response);
      // A pipelined request waits for its turn, so a client occupies one connection at a time.
      if (response.socket !== null) relay(request, response, expectsContinue);
      else response.once("socket", () => relay(request, response, expectsContinue));
    },
    // The main process times out its own connection, unless the rest of the response is here.
    isWorking(request) {
      const response = responses.get(request);
      return response === undefined ? null : !response.writableNeedDrain && !response.writableEnded;
    },
  };
}

/** Returns the names and values in one list, without the headers that describe the connection. */
function endToEnd({ rawHeaders }: IncomingMessage): string[] {
  return rawHeaders.filter(
    (_, at) => !hopHeaders.has(rawHeaders[at - (at % 2)]?.toLowerCase() ?? ""),
  );
}

function discardBody(env: Env, request: IncomingMessage): void {
  request.resume();
  if (request.complete || request.destroyed) return;
  const timer = env.clock.timer(lingerMs, () => request.destroy());
  request.once("close", () => timer.cancel());
}

/** The main process's end. Refuses any request that lacks the secret. */
export function onlyFromWorkers(handler: HttpHandler, secret: string): HttpHandler {
  const expected = Buffer.from(secret);
  return {
    handle(request, response, expectsContinue) {
      const given = Buffer.from(String(request.headers[secretHeader] ?? ""));
      delete request.headers[secretHeader];
      if (given.length === expected.length && timingSafeEqual(given, expected)) {
        handler.handle(request, response, expectsContinue);
      } else response.writeHead(403, { "content-length": 0, connection: "close" }).end();
    },
    isWorking: (request) => handler.isWorking(request),
  };
}
