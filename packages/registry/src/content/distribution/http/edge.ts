// Adapts /v2/ to node:http: it builds a request from each message, calls the API, writes the
// response and records metrics. All connection handling is here, and no registry logic. Hot path.

import { type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http";
import { AssertionError, type Env, errorCode, errorMessage } from "@sampan/env";
import { type ChunkRelease, createChunkRelease } from "@sampan/env/chunk-release";
import { MemorySpentError, memoryBudget } from "@sampan/env/memory";
import { statusTextWith } from "@sampan/oci/model";
import {
  isCrossSite,
  type OriginOf,
  overloadMessage,
  type RequestOutcomes,
  WriteAdmission,
} from "../../../base/index.ts";
import type { Distribution } from "../distribution.ts";
import type { Match } from "../matcher.ts";
import type { Reply } from "../reply.ts";
import { failureReply, storageUnavailableReply, tryAgainReply } from "../reply.ts";
import { smallPartBytes, waitForConnection } from "./body-sender.ts";
import { Exchange } from "./exchange.ts";
import { FileResponses } from "./file-responses.ts";
import { createRequestBatches } from "./request-batch.ts";
import { createRequestMetrics } from "./request-metrics.ts";
import { causeOf, stepOf } from "./request-steps.ts";
import { sendStream } from "./stream-responses.ts";

/** The status recorded for a client that disconnected before its response, as in nginx. */
const statusGone = 499;
/** Above this size, copying the body into a string costs more than it saves. */
const textBytesMax = 32 * 1024;
/** An unread request body is discarded for this long, so that the client receives the response. */
const lingerMs = 2_000;
const lingerBytesMax = 256 * 1024;

/** A property, because a `WeakMap` entry per request slows down every garbage collection. */
const ownExchange = Symbol("exchange");
type ServedRequest = IncomingMessage & { [ownExchange]?: Exchange };

export interface HttpEdge {
  /** Serves one request on /v2/. `expectsContinue`: it came with `Expect: 100-continue`. */
  handle(request: IncomingMessage, response: ServerResponse, expectsContinue: boolean): void;
  /** See `HttpHandler.isWorking`. Returns null for a request outside /v2/. */
  isWorking(request: IncomingMessage): boolean | null;
  /** The token service shares it, because a push begins there. */
  readonly writes: WriteAdmission;
}

export interface HttpEdgeDeps {
  readonly distribution: Distribution;
  readonly originOf: OriginOf;
  readonly outcomes?: RequestOutcomes | undefined;
  /** Called if a body cannot be transferred. It must not reject. */
  readonly onFailure?: (match: Match, error: unknown) => Promise<void>;
}

export function createHttpEdge(env: Env, deps: HttpEdgeDeps): HttpEdge {
  const { distribution, originOf } = deps;
  const files = new FileResponses(env.clock, memoryBudget(env));
  const metrics = createRequestMetrics(env.metrics, deps.outcomes?.totals);
  const chunks = createChunkRelease();
  const joinBatch = createRequestBatches();
  const writes = new WriteAdmission();

  async function serve(
    request: IncomingMessage,
    response: ServerResponse,
    exchange: Exchange,
  ): Promise<void> {
    const startMs = env.clock.monotonic();
    const isRead = exchange.method === "GET" || exchange.method === "HEAD";
    const turn = isRead ? joinBatch() : writes.enter(exchange);
    await turn;
    const match = distribution.match(exchange.method, exchange.path);
    const path = match.type === "route" ? match.route.path : "other";
    const step = stepOf(match, exchange.method);
    let status = statusGone;
    try {
      let reply: Reply;
      if (turn === null) reply = overloadReply();
      else if (isCrossSite(exchange.method, request.headers, originOf)) reply = crossSiteReply();
      else reply = await distribution.answer(match, exchange);
      status = reply.status;
      await send(env, { request, response, exchange, match, reply }, files, chunks);
      metrics.sent(reply);
      if (step !== null) deps.outcomes?.record(step, status, causeOf(reply));
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      if (!isGone(error)) {
        status = transferFailureReply(error).status;
        if (step !== null) deps.outcomes?.record(step, status, errorMessage(error));
      }
      await deps.onFailure?.(match, error);
      giveUp(response, exchange, error);
    } finally {
      exchange.done = true;
      if (!isRead) writes.leave(exchange);
    }
    const ms = env.clock.monotonic() - startMs;
    metrics.answered(path, exchange.method, status, ms);
    const isTransfer = step === "blob downloads" || step === "blob upload requests";
    deps.outcomes?.totals.answered(status, isTransfer ? null : ms);
    // A storm's refusals are only counted, because a line for each would flood the log.
    if (turn !== null) log(exchange, status, ms);
  }

  /** Handles a failure to transfer a request or response body. */
  function giveUp(response: ServerResponse, exchange: Exchange, error: unknown): void {
    if (!isGone(error)) {
      const fields = { method: exchange.method, path: exchange.path, error };
      env.log.error(`cannot send the response body: ${errorMessage(error)}`, fields);
    }
    if (response.headersSent || isGone(error)) {
      // The headers cannot be retracted. Destroy the connection so that the body does not look
      // complete.
      response.destroy();
      return;
    }
    const { status, headers, body } = transferFailureReply(error);
    response.writeHead(status, [...headers]);
    if (body?.type === "bytes") sendBytes(response, body.bytes);
  }

  function log(exchange: Exchange, status: number, ms: number): void {
    const { method, path } = exchange;
    const fields = { method, path, status, ms: Math.round(ms) };
    if (status >= 500) env.log.warn("request failed", fields);
    else env.log.debug("request", fields);
  }

  return {
    writes,
    handle(request: ServedRequest, response: ServerResponse, expectsContinue: boolean): void {
      const exchange = new Exchange(request, response, {
        clock: env.clock,
        originOf,
        chunks,
        expectsContinue,
      });
      request[ownExchange] = exchange;
      void serve(request, response, exchange);
    },
    isWorking(request: ServedRequest): boolean | null {
      const exchange = request[ownExchange];
      if (exchange === undefined) return null;
      if (exchange.done) return false;
      if (exchange.waitsForClient) exchange.stalled = true;
      return !exchange.waitsForClient;
    },
  };
}

/** The connection stays open, because reconnecting clients would fill the accept queue ahead of pulls. */
function overloadReply(): Reply {
  return tryAgainReply(overloadMessage);
}

/** A browser that has logged in adds the password to requests from any page (CSRF). */
function crossSiteReply(): Reply {
  return failureReply("denied", {
    message: "cross-site requests cannot modify the registry",
  });
}

interface Answer {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly exchange: Exchange;
  readonly match: Match;
  readonly reply: Reply;
}

async function send(
  env: Env,
  answer: Answer,
  files: FileResponses,
  chunks: ChunkRelease,
): Promise<void> {
  const { request, response, exchange, match, reply } = answer;
  const { body } = reply;
  if (exchange.holdsBack) response.shouldKeepAlive = false;
  exchange.waitsForClient = true;
  if (body === null || exchange.method === "HEAD") {
    if (reply.reason !== undefined) {
      response.statusMessage = statusTextWith(STATUS_CODES[reply.status] ?? "", reply.reason);
    }
    response.writeHead(reply.status, reply.headers as string[]);
    response.end();
  } else if (body.type === "bytes") {
    response.writeHead(reply.status, reply.headers as string[]);
    sendBytes(response, body.bytes);
  } else {
    if (response.socket === null) await waitForConnection(response);
    // Neither a wait for memory nor a blob store that hangs must count as a stalled client.
    exchange.waitsForClient = false;
    const download = {
      owner: ownerOf(match, body.type === "file" ? body.end - body.start : body.bytes),
      admitted: () => {
        exchange.waitsForClient = true;
      },
      opened: () => response.writeHead(reply.status, reply.headers as string[]),
    };
    if (body.type === "file") await files.send(response, body, download);
    else
      await sendStream(
        { clock: env.clock, budget: memoryBudget(env), chunks },
        response,
        body,
        download,
      );
    response.end();
  }
  if (!request.complete) linger(env, request, exchange);
}

/**
 * Sends a small body as a latin1 string, which maps bytes one to one. node:http then sends headers
 * and body in one write; a buffer would need a vectored write, a fifth of a manifest request's
 * time.
 */
function sendBytes(response: ServerResponse, bytes: Uint8Array): void {
  const { buffer, byteOffset, byteLength } = bytes;
  if (byteLength > textBytesMax) response.end(bytes);
  else response.end(Buffer.from(buffer, byteOffset, byteLength).toString("latin1"), "latin1");
}

/**
 * Handles a response sent before the whole body arrived (a rejection). Closing now would reset the
 * connection and lose the response, so the body is discarded for a while. A client that reads the
 * response stops sending.
 */
function linger(env: Env, request: IncomingMessage, exchange: Exchange): void {
  request.resume();
  if (exchange.bytes !== null && exchange.bytes <= lingerBytesMax) return;
  const timer = env.clock.timer(lingerMs, () => request.destroy());
  const stop = (): void => timer.cancel();
  request.once("end", stop);
  request.once("close", stop);
}

/**
 * A project owns its downloads, because a proxy cache's slow upstream holds up those of many clients. Small
 * bodies count separately: they fit in a socket's buffer, so they end at once however slow the client is.
 */
function ownerOf(match: Match, bytes: number): string {
  const project = match.type === "route" ? (match.name.split("/", 1)[0] ?? "") : "";
  return bytes <= smallPartBytes ? `${project}/small` : project;
}

function transferFailureReply(error: unknown): Reply {
  if (error instanceof MemorySpentError) return tryAgainReply(error.message);
  return errorCode(error) === "unavailable" ? storageUnavailableReply() : failureReply("unknown");
}

function isGone(error: unknown): boolean {
  const code = errorCode(error);
  return code === "aborted" || code === "stalled";
}
