// Serves files to programs on this machine (files/agent-protocol.ts). The route fetches any URL, so
// it is closed to other machines and to web pages, even if the mirror listens on the network.

import type { IncomingMessage, ServerResponse } from "node:http";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { writeChunk } from "@sampan/env/chunk-writer";
import { type AgentEvent, eventsType } from "../../files/agent-events.ts";
import {
  type AgentFileFailure,
  failureStatus,
  handOverPath,
  jsonBytesMax,
  parseAgentFileQuery,
  readPath,
  statPath,
} from "../../files/agent-protocol.ts";
import { isArtifactUrl } from "../../files/artifact-url.ts";
import { refusal } from "../../files/file-request.ts";
import type { FileInfo } from "../../files/file-source.ts";
import { SourceWait } from "../../files/waits.ts";
import type { HttpHandler } from "../mirror/mirror.ts";
import type { SwarmFiles } from "./files.ts";
import { handOver } from "./hand-over.ts";

export interface FileRouteDeps {
  readonly files: SwarmFiles;
  readonly filesFromSwarm: SwarmFiles;
  readonly artifacts: SwarmFiles;
  readonly artifactsFromSwarm: SwarmFiles;
}

const paths = [statPath, readPath, handOverPath];
const heartbeatMs = 10_000;
/** Created once, because every response closes, and a stack trace costs more than a small file. */
const disconnected = new IoError("gone", "the client disconnected");

/** Passes every other request to `next`. */
export function createFileRoute(env: Env, deps: FileRouteDeps, next: HttpHandler): HttpHandler {
  return (request, response) => {
    if (!paths.includes(request.url ?? "")) return next(request, response);
    const gone = new AbortController();
    response.once("close", () => gone.abort(disconnected));
    answer(env, deps, response, gone.signal).catch((error: unknown) => {
      if (errorCode(error) === null && !gone.signal.aborted) {
        env.log.error("cannot handle a request for a file", { error });
      }
      const wait = error instanceof SourceWait ? { retryAfterMs: error.retryAfterMs } : {};
      const failure = { code: errorCode(error) ?? "io", message: errorMessage(error), ...wait };
      if (gone.signal.aborted) response.destroy();
      else if (!response.headersSent) fail(response, failure);
      else response.end(lineOf({ failure }));
    });
  };
}

async function answer(
  env: Env,
  deps: FileRouteDeps,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  const request = response.req;
  if (!isFromLocalProgram(request)) {
    const message = "the agent serves files only to programs on its own machine, by a JSON POST";
    return fail(response, { refusal: refusal(403, message) });
  }
  const query = parseAgentFileQuery(await readText(request));
  const path = query?.handOver ? handOverPath : query?.range ? readPath : statPath;
  if (query === null || request.url !== path) {
    return fail(response, { refusal: refusal(400, "the request is not a valid file query") });
  }
  const { file, info, range } = query;
  const kind = isArtifactUrl(file) ? "artifacts" : "files";
  const source = query.disableBackToSource ? deps[`${kind}FromSwarm`] : deps[kind];
  if (info !== undefined && query.handOver !== undefined) {
    const held = await source.hold(file, info, signal);
    if (held === null)
      throw new IoError(
        "uncached",
        "the file does not fit in a cache, or no supernode can supply it",
      );
    try {
      return await sendEvents(
        env,
        response,
        handOver(env.clock, held, query.handOver, signal),
        signal,
      );
    } finally {
      held.close();
    }
  }
  if (query.wantsContent) {
    const found = await source.describe(file, signal);
    if (!found.ok) return fail(response, { refusal: found.error });
    const { content } = found.value;
    if (content === undefined) return sendJson(response, 200, found.value.info);
    return sendSmallFile(response, found.value.info, content.bytes);
  }
  if (info === undefined || range === undefined) {
    const stat = await source.stat(file, signal);
    return stat.ok ? sendJson(response, 200, stat.value) : fail(response, { refusal: stat.error });
  }
  const counts = { cache: 0, peer: 0, supernode: 0, source: 0 };
  const read = await source.read(file, info, { ...range, mayReuseChunks: true }, signal, counts);
  if (!read.ok) return fail(response, { refusal: read.error });
  await sendEvents(env, response, read.value, signal).finally(() =>
    response.write(lineOf({ counts })),
  );
  response.end();
}

async function sendEvents(
  { clock }: Env,
  response: ServerResponse,
  items: AsyncIterable<AgentEvent | Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  response.setHeader("content-type", eventsType);
  let isWriting = false;
  const beat = (): void => {
    if (!isWriting && !response.writableNeedDrain) response.write(lineOf({}));
    timer = clock.timer(heartbeatMs, beat);
  };
  let timer = clock.timer(heartbeatMs, beat);
  try {
    for await (const item of items) {
      const isData = item instanceof Uint8Array;
      if (isData) response.write(lineOf({ data: item.length }));
      isWriting = true;
      await writeChunk(response, isData ? item : Buffer.from(lineOf(item)), signal);
      isWriting = false;
    }
  } finally {
    timer.cancel();
  }
}

function sendSmallFile(response: ServerResponse, info: FileInfo, content: Uint8Array): void {
  const head = Buffer.from(lineOf({ info }) + lineOf({ data: content.length }));
  const body = Buffer.concat([head, content]);
  response.writeHead(200, { "content-type": eventsType, "content-length": body.length });
  response.end(body);
}

function lineOf(event: AgentEvent): string {
  return `${JSON.stringify(event)}\n`;
}

/** A browser sends Origin with every POST, also after DNS rebinding. */
function isFromLocalProgram({ headers, method, socket }: IncomingMessage): boolean {
  const { localAddress, remoteAddress = "" } = socket;
  const isLocal = remoteAddress === localAddress || /^(::ffff:)?127\./.test(remoteAddress);
  const isJson = headers["content-type"]?.split(";", 1)[0] === "application/json";
  return isLocal && method === "POST" && isJson && headers.origin === undefined;
}

async function readText(request: IncomingMessage): Promise<string> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of request.iterator({ destroyOnReturn: false })) {
    bytes += part.length;
    if (bytes > jsonBytesMax) {
      throw new IoError("too-large", `the file query is larger than ${jsonBytesMax} bytes`);
    }
    parts.push(part);
  }
  return Buffer.concat(parts).toString();
}

function fail(response: ServerResponse, failure: AgentFileFailure): void {
  // The request's body may be unread.
  if (!response.req.complete) response.shouldKeepAlive = false;
  sendJson(response, failureStatus, failure);
}

function sendJson(response: ServerResponse, status: number, value: object): void {
  const body = JSON.stringify(value);
  response.writeHead(status, {
    "content-type": "application/json",
    "content-length": Buffer.byteLength(body),
  });
  response.end(body);
}
