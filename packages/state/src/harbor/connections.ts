// The connections of an import: to Harbor, which is only read, and to Sampan.

import { assert, type Env, IoError } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { tryParseJson } from "@sampan/env/parse";
import { causeHeader, uncountedHeaders } from "@sampan/oci/model";
import {
  bytesSource,
  type Credentials,
  createHttpClient,
  createRemote,
  type HttpClient,
  isTransferFault,
  isTransientStatus,
  type Remote,
  standardCertsDirs,
} from "@sampan/oci/remote";
import type { Api, ApiResponse, Method } from "../api.ts";
import { withSession } from "./session.ts";

/** One registry's management API and distribution API. */
export interface Side {
  readonly api: Api;
  readonly remote: Remote;
  close(): void;
}

export interface SideOptions {
  /** The server's origin. */
  readonly url: string;
  readonly credentials: Credentials;
  /** PEM certificates to trust instead of the system's. */
  readonly ca?: string;
  readonly insecure?: boolean;
}

const limits = {
  stallMs: 120_000,
  connectionsMax: 64,
  /** With the backoff, this outlasts a restart of about two minutes. */
  retriesMax: 24,
};
const backoff = { firstMs: 250, maxMs: 8_000, jitter: 0.5 };
/** A 500 is usually permanent, and a timeout has already taken long. */
const unlikelyRetriesMax = 3;
const responseBytesMax = 64 * 1024 * 1024;

export function connectHarbor(env: Env, options: SideOptions): Side {
  const session = withSession(httpClientOf(env, options), options.url, options.credentials);
  const readOnly: HttpClient = {
    close: session.close,
    send(request) {
      assert(["GET", "HEAD"].includes(request.method), "an import only reads from Harbor");
      const headers = { ...request.headers, ...uncountedHeaders };
      return session.send({ ...request, headers });
    },
  };
  return sideOf(env, readOnly, options);
}

export function connectSampan(env: Env, options: SideOptions): Side {
  // Without the mark of a copy, Sampan's mirror of Docker Hub would answer whether an image is there.
  const headers = { ...uncountedHeaders, [causeHeader]: "import" };
  return sideOf(env, httpClientOf(env, options), options, headers);
}

function httpClientOf(env: Env, { url, credentials: _, ...tls }: SideOptions): HttpClient {
  const certsDirs = standardCertsDirs();
  return createHttpClient(env, { ...limits, ...tls, certsDirs, registry: new URL(url) });
}

function sideOf(env: Env, http: HttpClient, { url, credentials }: SideOptions, headers = {}): Side {
  return {
    api: withRetries(env, apiOf(http, url, credentials)),
    remote: createRemote(
      env,
      { http, credentials },
      { ...limits, headers, registry: new URL(url) },
    ),
    close: () => http.close(),
  };
}

/** Does not follow redirects, which could send the password to another host. */
function apiOf(http: HttpClient, url: string, { username, password }: Credentials): Api {
  const headers = {
    accept: "application/json",
    authorization: `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`,
    "x-is-resource-name": "true",
  };
  return {
    url,
    async send(method, path, body) {
      const json = body === undefined ? null : bytesSource(Buffer.from(JSON.stringify(body)));
      const response = await http.send({
        method,
        url: new URL(`${url}/api/v2.0${path}`),
        headers: { ...headers, ...(json && { "content-type": "application/json" }) },
        repeatable: isRepeatable(method),
        ...(json && { body: { bytes: json.bytes, open: () => json.read(0, json.bytes) } }),
      });
      const text = Buffer.from(await response.bytes(responseBytesMax)).toString();
      const get = (name: string) => response.header(name);
      return { status: response.status, headers: { get }, body: tryParseJson(text) ?? null, text };
    },
  };
}

/**
 * Throws IoError if the server stays away. A server that has never responded gets no retry, because
 * its address is probably wrong.
 */
function withRetries(env: Env, api: Api): Api {
  let hasResponded = false;
  const send = async (method: Method, path: string, body?: unknown): Promise<ApiResponse> => {
    const retries = hasResponded && isRepeatable(method) ? limits.retriesMax : 0;
    const fewRetries = Math.min(retries, unlikelyRetriesMax);
    for (let attempt = 0; ; attempt += 1) {
      try {
        const response = await api.send(method, path, body);
        const { status } = response;
        if (isTransientStatus(status) && !isDirectoryDown(method, path, response))
          throw new IoError(
            "server-error",
            `${method} ${api.url}/api/v2.0${path} returned ${status}`,
          );
        hasResponded = true;
        if (status !== 500 || attempt >= fewRetries) return response;
      } catch (error) {
        if (!isTransferFault(error)) throw error;
        if (attempt >= (error.code === "stalled" ? fewRetries : retries)) throw error;
        if (attempt === 0) env.log.warn(`${error.message}; retrying`);
      }
      await env.clock.sleep(Math.round(backoffMs(backoff, attempt, env.random.fraction())));
    }
  };
  return { url: api.url, send };
}

/** Sampan also responds with 503 if its LDAP directory is unavailable, which refuses one change. */
function isDirectoryDown(method: Method, path: string, { status, body }: ApiResponse): boolean {
  return (
    status === 503 && body !== null && method === "POST" && /\/(usergroups|members)$/.test(path)
  );
}

function isRepeatable(method: Method): boolean {
  return method === "GET" || method === "PUT";
}
