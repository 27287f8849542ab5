// Passes a request to its origin, and the response back, without the swarm.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { HttpClient, HttpRequest, HttpResponse } from "@sampan/oci/remote";
import { hopHeaders } from "../files/http-requests.ts";

export const forwardedMethods: readonly HttpRequest["method"][] = [
  "GET",
  "HEAD",
  "POST",
  "PUT",
  "PATCH",
  "DELETE",
  "OPTIONS",
];

export interface ProxyExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly method: HttpRequest["method"];
  readonly url: URL;
  /** Aborted when the client's connection closes. */
  readonly signal: AbortSignal;
}

export interface OriginRequest {
  readonly url: URL;
  readonly headers: readonly Header[];
}

export type Header = readonly [name: string, value: string];

export interface Reply {
  readonly route: "swarm" | "forward";
  readonly status: number;
  readonly headers: readonly Header[];
  readonly body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export async function forward(
  http: HttpClient,
  { request, response, method, url, signal }: ProxyExchange,
): Promise<Reply> {
  const headers = Object.fromEntries(requestHeaders(request));
  const length = request.headers["content-length"];
  const body = {
    bytes: length === undefined ? null : Number(length),
    // If the origin answers early, the client's connection must stay open for that answer.
    open: () => request.iterator({ destroyOnReturn: false }),
  };
  const sent = hasBody(request) || length !== undefined ? { body } : {};
  const repeatable = !hasBody(request) && (method === "GET" || method === "HEAD");
  const answer = await http.send({ method, url, headers, signal, repeatable, ...sent });
  if (hasBody(request) && !request.complete) response.shouldKeepAlive = false;
  return relay(answer);
}

export function relay(response: HttpResponse): Reply {
  const { status } = response;
  return { route: "forward", status, headers: responseHeaders(response), body: response.stream() };
}

/**
 * Returns the headers that are meant for the client, in their order and spelling. Malformed ones
 * are repaired or dropped, so that the client cannot frame the response differently.
 */
export function responseHeaders(response: HttpResponse): Header[] {
  const isEndToEnd = endToEnd(response.header("connection"));
  const isChunked = response.header("transfer-encoding") !== null;
  const isSent = (name: string): boolean =>
    /^[\w!#$%&'*+.^`|~-]+$/.test(name) &&
    isEndToEnd(name) &&
    !(isChunked && name === "content-length");
  const clean = (value = ""): string => value.replace(/[^\t\x20-\x7e\x80-\xff]/g, " ");
  return (response.rawHeaders ?? []).flatMap((name, index, raw): Header[] =>
    index % 2 === 0 && isSent(name.toLowerCase()) ? [[name, clean(raw[index + 1])]] : [],
  );
}

export function valueIn(headers: readonly Header[], wanted: string): string | undefined {
  return headers.find(([name]) => name.toLowerCase() === wanted)?.[1];
}

/** Sends the head at once, with the bytes of each header unchanged. */
export function sendHead(response: ServerResponse, { status, headers }: Reply): void {
  // Node re-encodes a Content-Disposition that follows Content-Length, and so does flushHeaders.
  const isLength = ([name]: Header): number => Number(/^content-length$/i.test(name));
  response.writeHead(status, [...headers].sort((a, b) => isLength(a) - isLength(b)).flat());
  response.write("", "latin1");
}

/** Returns the headers that are meant for the origin. The URL alone decides the host. */
export function requestHeaders({ headers }: IncomingMessage): [string, string][] {
  const isEndToEnd = endToEnd(headers.connection ?? null);
  return Object.entries(headers)
    .filter(([name]) => isEndToEnd(name) && !["host", "expect", "content-length"].includes(name))
    .map(([name, value]) => [name, String(value)]);
}

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
}

function endToEnd(connection: string | null): (name: string) => boolean {
  const named = (connection ?? "").split(",").map((name) => name.trim().toLowerCase());
  return (name) => !hopHeaders.test(name) && !named.includes(name);
}
