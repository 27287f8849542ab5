// Serves files to programs on this machine (files/agent-protocol.ts). The route fetches any URL, so
// it is closed to other machines and to web pages, even if the mirror listens on the network.

import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import {
  type AgentFileFailure,
  failureStatus,
  jsonBytesMax,
  parseAgentFileQuery,
  readPath,
  statPath,
} from "../files/agent-protocol.ts";
import { refusal } from "../files/file-request.ts";
import type { FileSource } from "../files/file-source.ts";
import type { HttpHandler } from "./mirror.ts";

export interface FileRouteDeps {
  readonly files: FileSource;
  readonly filesFromSwarm: FileSource;
}

/** Passes every other request to `next`. */
export function createFileRoute(env: Env, deps: FileRouteDeps, next: HttpHandler): HttpHandler {
  return (request, response) => {
    if (request.url !== statPath && request.url !== readPath) return next(request, response);
    const gone = new AbortController();
    response.once("close", () => gone.abort(new IoError("gone", "the client disconnected")));
    answer(deps, request, response, gone.signal).catch((error: unknown) => {
      if (errorCode(error) === null && !gone.signal.aborted) {
        env.log.error("cannot handle a request for a file", { error });
      }
      if (response.headersSent || gone.signal.aborted) response.destroy();
      else fail(response, { code: errorCode(error) ?? "io", message: errorMessage(error) });
    });
  };
}

async function answer(
  deps: FileRouteDeps,
  request: IncomingMessage,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<void> {
  if (!isFromLocalProgram(request)) {
    const message = "the agent serves files only to programs on its own machine, by a JSON POST";
    return fail(response, { refusal: refusal(403, message) });
  }
  const query = parseAgentFileQuery(await readText(request));
  const isRead = request.url === readPath;
  if (query === null || isRead !== (query.range !== undefined)) {
    return fail(response, { refusal: refusal(400, "the request is not a valid file query") });
  }
  const { file, info, range } = query;
  const source = query.disableBackToSource ? deps.filesFromSwarm : deps.files;
  if (info === undefined || range === undefined) {
    const stat = await source.stat(file, signal);
    return stat.ok ? sendJson(response, 200, stat.value) : fail(response, { refusal: stat.error });
  }
  const read = await source.read(file, info, range, signal);
  if (!read.ok) return fail(response, { refusal: read.error });
  // The headers wait for the first chunk, so that an early failure can still give its reason.
  const chunks = read.value[Symbol.asyncIterator]();
  try {
    const first = await chunks.next();
    response.writeHead(200, { "content-type": "application/octet-stream" });
    if (first.done !== true) response.write(first.value);
    await pipeline({ [Symbol.asyncIterator]: () => chunks }, response);
  } finally {
    await chunks.return?.();
  }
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
