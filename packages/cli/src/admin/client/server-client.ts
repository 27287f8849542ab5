// The HTTP client of the admin verbs. server-errors.ts turns each failure into a one-line message.

import { tryParseJson } from "@sampan/env/parse";
import type { HttpResponse } from "@sampan/oci/remote";
import type { AnyParts, Endpoint, ReplyOf, RequestOf, Rest } from "@sampan/registry/api";
import { CommandFailure } from "../../failure.ts";
import type { Terminal } from "../../terminal.ts";
import { type CredentialOptions, type Credentials, findCredentials } from "./credentials.ts";
import { lastServer } from "./known-server.ts";
import { lineOf } from "./paths.ts";
import { createRecordReads } from "./record-reads.ts";
import { describeErrorResponse, unreachable } from "./server-errors.ts";
import { createWarningPrinter, type WarningPrinter } from "./server-warnings.ts";
import {
  type ApiRequest,
  type ApiResponse,
  createTransport,
  type Method,
  type Transport,
  type TransportTls,
} from "./transport.ts";

export const defaultUrl = "http://127.0.0.1:8080";
const requestTimeoutMs = 30_000;
/** An event stream counts as lost after this long without a keepalive. */
const streamStallMs = 300_000;
/** Other requests have a deadline, so their idle timeout is the longest that a timer allows. */
const requestStallMs = 2 ** 31 - 1;
const responseBytesMax = 16 * 1024 * 1024;

export interface ServerOptions extends CredentialOptions {
  readonly url?: string;
  readonly json?: boolean;
}

export type { ApiResponse, Method };

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Replaces the default of 30 s, for an operation that is known to be slow. */
  readonly timeoutMs?: number;
  /** Precedes the response's warnings, in a command that changes several things. */
  readonly subject?: string | undefined;
  /** The body for a route that takes none in Sampan, but requires one in Harbor. */
  readonly harborBody?: object;
  /** The record that the command has read and acts on. The request fails if it has changed since. */
  readonly basedOn?: object | undefined;
  /** The GET route of that record, if it is not on the request's path. */
  readonly recordPath?: string;
}

/** The parts that the route has, and further options. */
export type RouteRequest<E extends Endpoint, Options = unknown> = NoInfer<RequestOf<E>> & Options;

/**
 * The body has this release's type, but is not validated. Harbor and older releases lack the newer
 * fields, and Harbor omits empty ones.
 */
export interface Success<Body> extends ApiResponse {
  readonly ok: true;
  readonly body: Body;
}

/** `ok` is true if the status is 2xx. */
export type Answer<Body> = Success<Body> | (ApiResponse & { readonly ok: false });

interface Abortable {
  readonly signal: AbortSignal;
}

export interface ServerClient {
  readonly url: string;
  /** The authenticated user, or null for anonymous requests. */
  readonly user: string | null;
  /** Returns the form of the password that is in use, or "" for anonymous requests. */
  password(): string;
  /** Returns the response whatever its status. Throws if no response arrives. */
  ask<E extends Endpoint>(
    endpoint: E,
    ...request: Rest<RouteRequest<E, RequestOptions>>
  ): Promise<Answer<ReplyOf<E>>>;
  /** Throws unless the status is 2xx. */
  demand<E extends Endpoint>(
    endpoint: E,
    ...request: Rest<RouteRequest<E, RequestOptions>>
  ): Promise<Success<ReplyOf<E>>>;
  /** Like `ask`, for a path that is not a route's, such as /v2/, or that was built elsewhere. */
  send(
    method: Method,
    path: string,
    body?: unknown,
    options?: RequestOptions,
  ): Promise<Answer<unknown>>;
  /** Streams the body as text until `signal` aborts or the server closes it. Throws unless 2xx. */
  stream<E extends Endpoint>(
    endpoint: E,
    request: RouteRequest<E, Abortable>,
  ): Promise<AsyncIterable<string>>;
  /** Starts a download of any size. Returns the response whatever its status. Throws if none arrives. */
  download<E extends Endpoint>(
    endpoint: E,
    request: RouteRequest<E, Abortable>,
  ): Promise<HttpResponse>;
  /** Converts an error response into the failure to throw. */
  refused(answer: ApiResponse): CommandFailure;
}

/** Creates a client with the URL and credentials from the options, environment or saved login. */
export async function connect(terminal: Terminal, options: ServerOptions): Promise<ServerClient> {
  const url = serverUrl(terminal, options.url);
  const credentials = await findCredentials(terminal, new URL(url).host, options);
  return createServerClient(url, credentials, createWarningPrinter(terminal));
}

type Parts = AnyParts & RequestOptions;

export function createServerClient(
  url: string,
  credentials: Credentials | null,
  warn?: WarningPrinter,
  tls?: TransportTls,
): ServerClient {
  const user = credentials?.user ?? null;
  const transport = createTransport(requestStallMs, tls);
  const request = async (
    via: Transport,
    path: string,
    parts: ApiRequest,
    subject?: string,
  ): Promise<HttpResponse> => {
    const headers = { ...parts.headers, ...headersFor(credentials) };
    const response = await via(`${url}${path}`, { ...parts, headers });
    warn?.(response.header("warning") ?? "", subject);
    return response;
  };
  const refused = (answer: ApiResponse): CommandFailure =>
    new CommandFailure(describeErrorResponse(answer, { url, user }));
  const send: ServerClient["send"] = async (method, path, body, options = {}) => {
    const signal = AbortSignal.timeout(options.timeoutMs ?? requestTimeoutMs);
    const parts = { method, body, signal, headers: options.headers ?? {} };
    const response = await reached(url, async () =>
      readResponse(await request(transport, path, parts, options.subject)),
    );
    return { ...response, ok: response.status >= 200 && response.status < 300 };
  };
  const records = createRecordReads((path) => send("GET", path));
  const ask = async <Body>(endpoint: Endpoint, parts: Parts = {}) => {
    const { method, path } = lineOf(endpoint, parts);
    const { basedOn, recordPath = path } = parts;
    const sendWith = (condition?: RequestOptions["headers"]) => {
      const headers = { ...parts.headers, ...condition };
      return send(method, path, parts.body ?? parts.harborBody, { ...parts, headers });
    };
    const answer = await (basedOn
      ? records.ifUnchanged(recordPath, basedOn, sendWith)
      : sendWith());
    if (method === "GET") records.remember(path, answer);
    // The compiler has compared the route's handler with the type of its reply.
    return answer as Answer<Body>;
  };
  const streaming = createTransport(streamStallMs, tls);
  const download = async (endpoint: Endpoint, { body, signal, ...parts }: AnyParts & Abortable) => {
    const { method, path } = lineOf(endpoint, parts);
    return reached(url, () => request(streaming, path, { method, body, headers: {}, signal }));
  };
  return {
    url,
    user,
    download,
    password: () => credentials?.password ?? "",
    send,
    ask,
    async demand<Body>(endpoint: Endpoint, parts?: Parts) {
      const answer = await ask<Body>(endpoint, parts);
      if (answer.ok) return answer;
      throw refused(answer);
    },
    async stream(endpoint: Endpoint, parts: AnyParts & Abortable) {
      const response = await download(endpoint, parts);
      if (response.status < 200 || response.status >= 300)
        throw refused(await readResponse(response));
      return decode(response.stream());
    },
    refused,
  };
}

/** Returns the first of: the flag, SAMPAN_URL, the last login, the address of `sampan up`. */
export function serverUrl(terminal: Terminal, given: string | undefined): string {
  const { environment } = terminal;
  const text = given ?? (environment["SAMPAN_URL"] || lastServer(environment) || defaultUrl);
  const full = withScheme(text.trim(), lastServer(environment));
  const url = URL.parse(full);
  if (url !== null && /^https?:$/.test(url.protocol) && url.host !== "") {
    if (url.username !== "" || url.password !== "") {
      terminal.err(
        "sampan: ignoring the credentials in the URL; use --user and --password-stdin\n",
      );
    }
    return url.origin;
  }
  const where = given === undefined ? "SAMPAN_URL" : "--url";
  throw new CommandFailure(
    `${where}: ${JSON.stringify(text)} is not an http or https URL, such as ${defaultUrl}`,
    2,
  );
}

/**
 * An address without a scheme means https, or http for a loopback address unless the last login
 * used https there.
 */
export function withScheme(text: string, lastLogin: string | null = null): string {
  // A URL parser would read a lone port as an IPv4 address, and a mistyped scheme as the host.
  if (text.includes("://") || /^(\d+$|https?[:/])/i.test(text)) return text;
  const isLoopback = /^(localhost|127\.[\d.]+|\[::1\])(:|\/|$)/i.test(text);
  const usedHttps = URL.parse(`https://${text}`)?.origin === lastLogin;
  return `${isLoopback && !usedHttps ? "http" : "https"}://${text}`;
}

function headersFor(credentials: Credentials | null): Readonly<Record<string, string>> {
  // This header makes Harbor treat a numeric project name as a name, not as an ID.
  const all = { accept: "application/json", "x-is-resource-name": "true" };
  if (credentials === null) return all;
  const pair = Buffer.from(`${credentials.user}:${credentials.password}`).toString("base64");
  return { ...all, authorization: `Basic ${pair}` };
}

async function* decode(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  for await (const chunk of chunks) yield decoder.decode(chunk, { stream: true });
}

async function reached<Value>(url: string, request: () => Promise<Value>): Promise<Value> {
  try {
    return await request();
  } catch (error) {
    throw new CommandFailure(unreachable(url, error));
  }
}

export async function readResponse(response: HttpResponse): Promise<ApiResponse> {
  const text = Buffer.from(await response.bytes(responseBytesMax)).toString();
  const headers = { get: (name: string) => response.header(name) };
  return { status: response.status, headers, body: tryParseJson(text) ?? null, text };
}
