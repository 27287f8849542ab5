// Sends the admin verbs' requests with the shared HTTP client, for its proxy and CA settings.

import type { HttpClient, HttpClientOptions, HttpRequest, HttpResponse } from "@sampan/oci/remote";
import { clock } from "../../clock.ts";

export type Method = "DELETE" | "GET" | "HEAD" | "PATCH" | "POST" | "PUT";

export interface ApiRequest {
  readonly method: Method;
  readonly headers: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Sent as it is, in place of `body`. */
  readonly rawBody?: HttpRequest["body"];
  readonly signal: AbortSignal;
}

export interface ApiResponse {
  readonly status: number;
  readonly headers: Pick<Headers, "get">;
  /** The parsed body, or null if it is not JSON. */
  readonly body: unknown;
  readonly text: string;
}

/** Does not follow redirects, which could send the password to another host. */
export type Transport = (url: string, request: ApiRequest) => Promise<HttpResponse>;

export type TransportTls = Pick<HttpClientOptions, "serverCertificate">;

const connectionsMax = 64;

/** A request fails after `stallMs` without progress. Idle connections do not delay the exit. */
export function createTransport(stallMs: number, tls: TransportTls = {}): Transport {
  let client: HttpClient | null = null;
  return async (url, { method, headers, body, rawBody, signal }) => {
    const { createHttpClient, standardCertsDirs } = await import("@sampan/oci/remote");
    client ??= createHttpClient(
      { clock },
      { ...tls, stallMs, connectionsMax, certsDirs: standardCertsDirs() },
    );
    const request = { method, url: new URL(url), headers, signal, repeatable: method === "GET" };
    if (rawBody !== undefined) return client.send({ ...request, body: rawBody });
    if (body === undefined) return client.send(request);
    const json = Buffer.from(JSON.stringify(body));
    return client.send({
      ...request,
      headers: { ...headers, "content-type": "application/json" },
      body: {
        bytes: json.length,
        async *open() {
          yield json;
        },
      },
    });
  };
}
