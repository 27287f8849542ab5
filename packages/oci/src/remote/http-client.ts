// A general HTTP client on node:http and node:https, with keep-alive, streamed bodies in both
// directions, and an idle timeout instead of a deadline. It honours HTTPS_PROXY, HTTP_PROXY and
// NO_PROXY, and trusts the system's CAs (see connections/).

import { type LookupAddress, lookup as lookupName } from "node:dns";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { isIP, type LookupFunction } from "node:net";
import { urlToHttpOptions } from "node:url";
import type { Clock, Timer, Tracer } from "@sampan/env";
import { assert, errorCode, errorMessage, IoError } from "@sampan/env";
import { type CheckConnection, checkConnections } from "./connections/check-connections.ts";
import {
  hostOf,
  mayUseProxy,
  type ProxyServer,
  proxyFor,
  refusalOf,
} from "./connections/proxy-settings.ts";
import type { Cancellable } from "./connections/proxy-tunnel.ts";
import { isInReadBuffer, reuseReadBuffers } from "./connections/read-buffers.ts";
import { repairableCodes, repairHead } from "./connections/repair-head.ts";
import { guardRequest } from "./connections/socket-errors.ts";
import {
  createContextFor,
  serverNameFor,
  systemContext,
  type TlsContext,
  type TlsOptions,
} from "./connections/tls-settings.ts";
import { traceSend } from "./connections/tracing.ts";
import { defaultUserAgent } from "./connections/user-agent.ts";

export interface HttpRequest {
  readonly method: "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE" | "OPTIONS";
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: HttpBody;
  /** The credential that the body contains, so that one login's wait delays no other. */
  readonly bodyCredential?: string;
  readonly signal?: AbortSignal;
  /** True if the request is idempotent. */
  readonly repeatable: boolean;
  /** Like `signal`, but only until the response begins. */
  readonly abandoned?: AbortSignal;
  /** Asked at each timeout once the request has been sent. True waits for another `stallMs`. */
  readonly mayWait?: (silentMs: number) => boolean;
}

/** `open` is called once per attempt. */
export interface HttpBody {
  /** Null sends the body in chunks. */
  readonly bytes: number | null;
  open(): AsyncIterable<Uint8Array>;
}

/** The caller must call `stream`, `bytes` or `discard` to free the connection. */
export interface HttpResponse {
  readonly status: number;
  /** Several headers of one name are joined with commas. */
  header(name: string): string | null;
  /** Names and values in turn, as received. Absent if the response did not come from a server. */
  readonly rawHeaders?: readonly string[];
  /**
   * Throws IoError `interrupted` or `stalled` if the transfer fails. Stopping early closes the
   * connection.
   */
  stream(): AsyncIterable<Uint8Array>;
  /** The whole body; IoError `too-large` above the limit. */
  bytes(limit: number): Promise<Uint8Array>;
  /** Reads a short body, so that the connection can be reused, and closes it otherwise. */
  discard(): void;
}

export interface HttpClientOptions extends TlsOptions {
  /** A request fails after this long without progress. */
  readonly stallMs: number;
  /** Replaces `stallMs` between the end of a request and the start of its response. */
  readonly responseMs?: number;
  /** Accepts the malformed and large response headers that curl accepts. */
  readonly lenient?: boolean;
  readonly connectionsMax: number;
  /** Ignores the proxy variables, for a server that is a part of this installation. */
  readonly isDirect?: boolean;
  /** Saves CPU time on large downloads, for up to 512 KiB of memory per connection. */
  readonly isBulk?: boolean;
  /**
   * Decides whether a resolved IP address may be contacted. Set it if host names come from
   * untrusted input. By default all addresses are allowed.
   */
  readonly mayReach?: MayReach;
  /** Called for each new direct connection without TLS, before anything is sent on it. */
  readonly checkConnection?: CheckConnection | undefined;
}

/** `host` is the `NAME:PORT` that has resolved to the address. */
export type MayReach = (address: string, host: string) => boolean;

/**
 * IoError codes of `send`: `unreachable`, `stalled`, `forbidden` (mayReach). An aborted signal rejects
 * with AbortError.
 */
export interface HttpClient {
  send(request: HttpRequest): Promise<HttpResponse>;
  /** Closes the pooled connections. */
  close(): void;
}

/** The part of an Env that the client uses. */
export interface HttpEnv {
  /** A simulated network. Every client of this Env uses it and opens no socket. */
  readonly network?: HttpClient;
  readonly clock: Pick<Clock, "monotonic" | "timer">;
  readonly tracer?: Tracer;
}

/** A read or a write on a connection that the server has closed. */
const closedCodes: readonly (string | null)[] = ["ECONNRESET", "EPIPE"];
const discardedBytesMax = 64 * 1024;
const lenientParser = { insecureHTTPParser: true, maxHeaderSize: 300 * 1024 } as const;

export function createHttpClient(env: HttpEnv, options: HttpClientOptions): HttpClient {
  if (env.network !== undefined) return env.network;
  const pool = { keepAlive: true, maxSockets: options.connectionsMax };
  const plain = new http.Agent(pool);
  if (options.checkConnection !== undefined) checkConnections(plain, options.checkConnection);
  const tls = { rejectUnauthorized: options.insecure !== true };
  const contextFor = createContextFor(env.clock, options);
  const secure = new https.Agent({ ...pool, ...tls });
  if (options.isBulk === true) {
    reuseReadBuffers(plain, 512 * 1024);
    reuseReadBuffers(secure, 256 * 1024, true);
  }
  /** For an https:// proxy, whose certificate is always verified against the system's CAs. */
  const secureProxy = new https.Agent(pool);
  const tunnels = new Map<string, http.Agent>();
  const { mayReach } = options;
  const lookupFor = mayReach === undefined ? null : (port: number) => guardedLookup(mayReach, port);

  const directRoute = (url: URL): Route => {
    const lookup = lookupFor?.(portOf(url)) ?? null;
    return { type: "direct", agent: url.protocol === "https:" ? secure : plain, lookup };
  };

  const proxyRoute = async (url: URL): Promise<Route> => {
    const proxy = await proxyFor(url);
    if (proxy === null) return directRoute(url);
    const { protocol } = url;
    if (protocol === "http:" && lookupFor === null) {
      const agent = proxy.url.protocol === "https:" ? secureProxy : plain;
      return { type: "forward", agent, proxy };
    }
    const { TunnelAgent } = await import("./connections/proxy-tunnel.ts");
    const { connectionsMax } = options;
    const agent =
      tunnels.get(protocol) ?? new TunnelAgent(proxy, { protocol, connectionsMax, tls, lookupFor });
    tunnels.set(protocol, agent);
    return { type: "tunnel", agent, proxy };
  };

  const attempt = async (
    request: HttpRequest,
    route: Route,
    repairs = false,
  ): Promise<HttpResponse> => {
    const stalled = new AbortController();
    const context = request.url.protocol === "https:" ? contextFor(request.url) : null;
    const parser = options.lenient === true ? lenientParser : {};
    const outgoing = open(request, route, { ...context, ...parser }, stalled.signal);
    if (repairs) outgoing.once("socket", (each) => repairHead(each, lenientParser.maxHeaderSize));
    const mayWait = (ms: number): boolean =>
      outgoing.writableFinished && request.mayWait?.(ms) === true;
    const watch = createStallWatch(env, { stallMs: options.stallMs, mayWait }, (ms) => {
      const what = `${routeName(request, route)}: timed out with no progress for ${ms} ms`;
      watch.stalled = new IoError("stalled", what);
      outgoing.destroy(watch.stalled);
      stalled.abort();
    });
    if (options.responseMs !== undefined) {
      const sent = (): void => void (outgoing.destroyed || watch.progress(options.responseMs));
      const ended = (): void => void outgoing.off("finish", sent);
      outgoing.once("finish", sent).once("response", ended);
    }
    const abandon = (): void =>
      void outgoing.destroy(new IoError("interrupted", "request abandoned"));
    request.abandoned?.addEventListener("abort", abandon);
    try {
      const incoming = await exchange(outgoing, request.body, watch, stalled.signal);
      watch.stop();
      if (route.type === "forward" && incoming.statusCode === 407)
        throw refusalOf(route.proxy, 407);
      return createResponse({ request, incoming, watch, outgoing });
    } catch (error) {
      watch.stop();
      outgoing.destroy();
      throw watch.stalled ?? error;
    } finally {
      request.abandoned?.removeEventListener("abort", abandon);
    }
  };

  return {
    send: traceSend(env.tracer, async (request: HttpRequest) => {
      const { url } = request;
      if (mayReach !== undefined) checkLiteral(url, mayReach);
      const isProxied = options.isDirect !== true && mayUseProxy(url);
      const route = isProxied ? await proxyRoute(url) : directRoute(url);
      for (let retries = 0; ; retries++) {
        try {
          return await attempt(request, route);
        } catch (error) {
          // A server may close an idle connection just as it is reused. That is indistinguishable
          // from other resets, so only idempotent requests are retried. After a pause of this process,
          // every connection in the pool may be closed.
          const mayRetry = request.repeatable && retries < options.connectionsMax;
          if (error instanceof StaleConnection && mayRetry) continue;
          if (options.lenient && request.repeatable && repairableCodes.includes(errorCode(error))) {
            const last = { ...request, headers: { ...request.headers, connection: "close" } };
            return await attempt(last, route, true).catch(rethrow(request, route));
          }
          return rethrow(request, route)(error);
        }
      }
    }),
    close: () => {
      for (const agent of [plain, secure, secureProxy, ...tunnels.values()]) agent.destroy();
    },
  };
}

class StaleConnection extends Error {
  override readonly name = "StaleConnection";
}

type Route =
  | { readonly type: "direct"; readonly agent: http.Agent; readonly lookup: LookupFunction | null }
  /** `forward` sends the request to the proxy with an absolute URL; `tunnel` uses CONNECT. */
  | {
      readonly type: "forward" | "tunnel";
      readonly agent: http.Agent;
      readonly proxy: ProxyServer;
    };

function open(
  request: HttpRequest,
  route: Route,
  settings: Partial<TlsContext & typeof lenientParser>,
  stalled: AbortSignal,
): http.ClientRequest {
  const { method, url, signal } = request;
  const bytes = request.body?.bytes;
  const framing =
    bytes === null ? { "transfer-encoding": "chunked" } : { "content-length": `${bytes}` };
  const length = bytes === undefined ? {} : framing;
  const headers = { "user-agent": defaultUserAgent(), ...request.headers, ...length };
  const given: https.RequestOptions &
    Cancellable & { secureContext?: TlsContext["secureContext"] } = {
    method,
    headers,
    agent: route.agent,
    signal,
    ...settings,
  };
  let server = url;
  if (route.type === "direct") {
    if (route.lookup !== null) given.lookup = route.lookup;
  } else if (route.type === "forward") {
    server = route.proxy.url;
    given.path = `${url.origin}${url.pathname}${url.search}`;
    given.headers = { ...headers, ...route.proxy.headers, host: url.host };
    if (server.protocol === "https:") given.secureContext = systemContext();
    // By default the TLS server name is taken from the Host header.
    given.servername = serverNameFor(hostOf(server));
  } else {
    given.cancelled = AbortSignal.any([stalled, signal].filter((each) => each !== undefined));
  }
  // Node copies the options several times, and would add a dozen of them for a URL.
  const { auth, hostname, path, port, protocol } = urlToHttpOptions(server);
  const options = { auth, hostname, path, port, protocol, ...given };
  const outgoing = (server.protocol === "https:" ? https : http).request(options);
  guardRequest(outgoing);
  return outgoing;
}

/** An IP literal bypasses the DNS lookup, so it is checked here. */
export function checkLiteral(url: URL, mayReach: MayReach): void {
  const address = hostOf(url);
  if (isIP(address) !== 0 && !mayReach(address, `${url.hostname}:${portOf(url)}`))
    throw forbidden(url.hostname);
}

/**
 * Checks the addresses at connection time, because a later DNS query could return others (DNS
 * rebinding).
 */
export function guardedLookup(mayReach: MayReach, port = 443): LookupFunction {
  return (name, options, callback) => {
    const host = `${isIP(name) === 6 ? `[${name}]` : name}:${port}`;
    const isAllowed = (address: string): boolean => mayReach(address, host);
    lookupName(name, options, (error, found, family) => {
      const addresses = typeof found === "string" ? [found] : (found ?? []).map(addressOf);
      if (error === null && !addresses.every(isAllowed)) callback(forbidden(name), found, family);
      else callback(error, found, family);
    });
  };
}

function portOf(url: URL): number {
  return Number(url.port || (url.protocol === "https:" ? 443 : 80));
}

function addressOf({ address }: LookupAddress): string {
  return address;
}

function forbidden(name: string): IoError {
  return new IoError("forbidden", `connections to ${name} are not allowed`);
}

// If the response arrives before the body is sent, as with a rejection, sending stops.
function exchange(
  outgoing: http.ClientRequest,
  body: HttpBody | undefined,
  watch: StallWatch,
  stalled: AbortSignal,
): Promise<http.IncomingMessage> {
  watch.progress();
  return new Promise((resolve, reject) => {
    outgoing.once("response", resolve);
    outgoing.once("error", (error) => {
      const stale = outgoing.reusedSocket && closedCodes.includes(errorCode(error));
      reject(stale ? new StaleConnection("the connection was closed", { cause: error }) : error);
    });
    // Node emits no error for a destroyed request that still waits for a connection.
    stalled.addEventListener("abort", () => reject(watch.stalled));
    sendBody(outgoing, body, watch, stalled).catch(reject);
  });
}

async function sendBody(
  outgoing: http.ClientRequest,
  body: HttpBody | undefined,
  watch: StallWatch,
  stalled: AbortSignal,
): Promise<void> {
  if (body === undefined) {
    outgoing.end();
    return;
  }
  const closed = new AbortController();
  // Without a reason, each call would create an exception and its stack trace.
  const close = (): void => closed.abort("closed");
  outgoing.once("close", close).once("response", close);
  stalled.addEventListener("abort", close);
  for await (const chunk of body.open()) {
    if (closed.signal.aborted) return;
    const room = outgoing.write(chunk);
    if (!room) await once(outgoing, "drain", { signal: closed.signal }).catch(() => {});
    // From here on the timer belongs to the response.
    if (closed.signal.aborted) return;
    watch.progress();
  }
  if (!closed.signal.aborted) outgoing.end();
}

interface Answered {
  readonly request: HttpRequest;
  readonly incoming: http.IncomingMessage;
  readonly watch: StallWatch;
  readonly outgoing: http.ClientRequest;
}

function createResponse({ request, incoming, watch, outgoing }: Answered): HttpResponse {
  let failure: Error | null = null;
  outgoing.once("error", (error) => {
    failure = error;
  });
  const stream = async function* (): AsyncGenerator<Uint8Array> {
    try {
      // Node drops the buffered body of an aborted request, which would then look complete.
      request.signal?.throwIfAborted();
      watch.progress();
      for await (const chunk of incoming) {
        assert(!isInReadBuffer(chunk), "the HTTP parser must copy the body");
        // A slow consumer does not count as a network stall.
        watch.stop();
        yield chunk;
        watch.progress();
      }
      if (failure !== null && endsWithConnection(request, incoming)) throw failure;
    } catch (error) {
      if (error instanceof IoError) throw error;
      // Once the response has started, its stream does not report why the request was destroyed.
      if (watch.stalled !== null) throw watch.stalled;
      const what = `the response to ${requestName(request)} was interrupted: ${errorMessage(error)}`;
      throw new IoError("interrupted", what, error);
    } finally {
      watch.stop();
      if (!outgoing.writableFinished) outgoing.destroy();
    }
  };
  return {
    status: incoming.statusCode ?? 0,
    header: (name) => readHeader(incoming, name),
    rawHeaders: incoming.rawHeaders,
    stream,
    bytes: (limit) => readAll(stream(), limit),
    discard: () => {
      if (!outgoing.writableFinished) outgoing.destroy();
      else if (incoming.complete) incoming.resume();
      else readAll(stream(), discardedBytesMax).catch(() => {});
    },
  };
}

/** Node reports such a body as complete even if the connection failed (RFC 9112, section 6.3). */
function endsWithConnection({ method }: HttpRequest, incoming: http.IncomingMessage): boolean {
  if (method === "HEAD" || incoming.statusCode === 204 || incoming.statusCode === 304) return false;
  return !("content-length" in incoming.headers || "transfer-encoding" in incoming.headers);
}

function readHeader(incoming: http.IncomingMessage, name: string): string | null {
  const values = incoming.headersDistinct[name.toLowerCase()];
  return values === undefined ? null : values.join(", ");
}

async function readAll(chunks: AsyncIterable<Uint8Array>, limit: number): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > limit) throw new IoError("too-large", `the response is larger than ${limit} bytes`);
    parts.push(chunk);
  }
  return Buffer.concat(parts);
}

function rethrow(request: HttpRequest, route: Route): (error: unknown) => never {
  return (error) => {
    if (error instanceof IoError || errorCode(error) === "ABORT_ERR") throw error;
    const cause = error instanceof StaleConnection ? error.cause : error;
    const what = `${routeName(request, route)} failed: ${connectionMessage(cause)}`;
    throw new IoError("unreachable", what, cause);
  };
}

/** Omits the query, which may contain a signature or upload state. */
function requestName({ method, url }: HttpRequest): string {
  return `${method} ${url.origin}${url.pathname}`;
}

function routeName(request: HttpRequest, route: Route): string {
  const via = route.type === "direct" ? "" : ` through the proxy ${route.proxy.url.origin}`;
  return requestName(request) + via;
}

/** If a host has several addresses, the AggregateError has one error for each and no message. */
export function connectionMessage(error: unknown): string {
  // The message of an OpenSSL error is mostly codes and a source position.
  const isTls = errorCode(error)?.startsWith("ERR_SSL_") === true;
  const reason: unknown = isTls ? Reflect.get(Object(error), "reason") : undefined;
  if (typeof reason === "string") return `TLS error: ${reason}`;
  // Node suggests --use-system-ca, but this client already trusts the system's CAs.
  const message = errorMessage(error).replace(/; if the root CA is installed locally.*/, "");
  if (
    errorCode(error) === "EPROTO" &&
    /wrong version number|packet length too long/.test(message)
  ) {
    return "the server does not use TLS";
  }
  if (message !== "" || !(error instanceof AggregateError)) return message;
  return error.errors.map(errorMessage).join("; ");
}

/** Fires when neither `progress` nor `stop` is called in time. */
interface StallWatch {
  /** Set by the timeout callback. */
  stalled: IoError | null;
  progress(ms?: number): void;
  stop(): void;
}

function createStallWatch(
  env: HttpEnv,
  { stallMs, mayWait }: { readonly stallMs: number; mayWait(silentMs: number): boolean },
  stalled: (ms: number) => void,
): StallWatch {
  let timer: Timer | null = null;
  const stop = (): void => {
    timer?.cancel();
    timer = null;
  };
  const expire = (silentMs: number): void => {
    if (mayWait(silentMs)) timer = env.clock.timer(stallMs, () => expire(silentMs + stallMs));
    else stalled(silentMs);
  };
  return {
    stalled: null,
    stop,
    progress: (ms = stallMs) => {
      stop();
      timer = env.clock.timer(ms, () => expire(ms));
    },
  };
}
