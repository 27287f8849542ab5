// Passes a request to its origin, and the response back, without the swarm.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { HttpClient, HttpRequest } from "@sampan/oci/remote";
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

/** Returns the body to send after the response's head, which is already written. */
export async function forward(
  http: HttpClient,
  { request, response, method, url, signal }: ProxyExchange,
): Promise<AsyncIterable<Uint8Array>> {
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
  const isEndToEnd = endToEnd(answer.header("connection"));
  const raw = answer.rawHeaders ?? [];
  const kept = raw.filter((_, index) => isEndToEnd(raw[index - (index % 2)]?.toLowerCase() ?? ""));
  if (hasBody(request) && !request.complete) response.shouldKeepAlive = false;
  response.writeHead(answer.status, kept);
  return answer.stream();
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
