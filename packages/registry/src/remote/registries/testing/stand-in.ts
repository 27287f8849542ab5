// A loopback server that stands in for every host of a provider. The client under test uses the
// real host names, and its transport sends each request here instead.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createHttpClient, type HttpClient } from "@sampan/oci/remote";
import { openClient, type RemoteTarget } from "../client.ts";

export interface Seen {
  /** `GET host/path?query`, with the query decoded. */
  readonly line: string;
  readonly authorization: string | null;
  /** The operation of an AWS request. */
  readonly operation: string;
  readonly body: string;
}

export interface Reply {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly json?: unknown;
}

export type Handler = (request: Seen) => Reply;

/** Responds with 401 unless the request has this `Authorization` header. */
export function guarded(authorization: string | null, reply: Reply, challenge = ""): Handler {
  const refusal = { status: 401, headers: { "www-authenticate": challenge } };
  return (request) => (request.authorization === authorization ? reply : refusal);
}

/** `routes` are keyed by `Seen.line`, by its part before the query, or by `METHOD *`. */
export async function openStandIn(
  context: TestContext,
  target: Pick<RemoteTarget, "type" | "url" | "credentials">,
  routes: Readonly<Record<string, Reply | Handler>>,
) {
  const seen: Seen[] = [];
  const server = createServer(async (request, response) => {
    const [path, query] = (request.url ?? "").split("?");
    const start = `${request.method} ${request.headers["x-host"]}${path}`;
    const received = {
      line: query === undefined ? start : `${start}?${decodeURIComponent(query)}`,
      authorization: request.headers.authorization ?? null,
      operation: String(request.headers["x-amz-target"]).replace(/.*\./, ""),
      body: await text(request).catch(() => ""),
    };
    seen.push(received);
    const route = routes[received.line] ??
      routes[start] ??
      routes[`${request.method} *`] ?? { status: 404 };
    const { status = 200, headers, json } = typeof route === "function" ? route(received) : route;
    response.writeHead(status, headers).end(json === undefined ? "" : JSON.stringify(json));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  const log = { level: "error", format: "json", stream: { write() {} } } as const;
  const env = createNodeEnv({ service: "test", log });
  const limits = { stallMs: 60_000, connectionsMax: 4 };
  const loopback = createHttpClient(env, limits);
  const send: HttpClient["send"] = ({ url, headers, ...request }) =>
    loopback.send({
      ...request,
      url: new URL(base + url.pathname + url.search),
      headers: { ...headers, "x-host": url.host },
    });
  const options = { ...limits, retriesMax: 0, http: { ...loopback, send } };
  const client = openClient(env, { ...target, insecure: false, caCertificate: "" }, options);
  context.after(() => {
    client.close();
    server.closeAllConnections();
    server.close();
  });
  return { client, seen };
}
