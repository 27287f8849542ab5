// The registry's HTTP and HTTPS server: node:http with timeouts that suit long pushes. A request
// has no deadline. A connection that transfers no bytes is closed, unless it is waiting for the
// server.

import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from "node:http";
import { createServer as createTlsServer, type Server as TlsServer } from "node:https";
import type { Socket } from "node:net";
import { type Env, errorMessage } from "@sampan/env";
import { DeliveryWatch } from "@sampan/env/delivery-watch";
import { createClientOfSocket, limitConnections } from "./connection-limit.ts";
import { Connections, type Exchange } from "./connections.ts";
import { createResolveForwarding } from "./forwarding.ts";
import type { Network } from "./networks.ts";
import { headBytesMax, refuseLargeHead, takeOriginForm } from "./target.ts";

export interface HttpHandler {
  handle(request: IncomingMessage, response: ServerResponse, expectsContinue?: boolean): void;
  /**
   * Called when the request's connection has been idle for `stallMs`. Returns true if the server is
   * still working, false if the client has stalled, or null if the handler cannot determine which.
   */
  isWorking(request: IncomingMessage): boolean | null;
}

export interface HttpServerOptions {
  /** A connection is closed after this long without a byte of a request body or response. */
  readonly stallMs: number;
  /** The time limit for the request headers, from the opening of the connection. */
  readonly headMs?: number;
  /** The maximum number of open connections. A further one replaces an idle one, or is closed. */
  readonly connectionsMax?: number;
  /** The limit per client. It does not apply to a trusted proxy, which serves many clients. */
  readonly connectionsPerAddressMax?: number;
  /** The networks whose forwarding headers are trusted. */
  readonly trustedProxies?: readonly Network[];
  /** The number of proxies in a row that are trusted. By default there is no limit. */
  readonly proxyHops?: number | undefined;
}

export interface KeyPair {
  /** PEM: the server's certificate, followed by the intermediate certificates. */
  readonly certificate: string;
  /** PEM, not encrypted. */
  readonly key: string;
}

/** Longer than the idle time of the usual load balancers (60 s), so that they close first. */
const keepAliveMs = 75_000;
const headMsDefault = 30_000;
/** For the TLS handshake, which is a few kilobytes and one signature. */
const handshakeMsDefault = 10_000;
/** The interval at which connections are checked for the header timeout. */
const headCheckMs = 2_000;
/** Each connection uses 64 KiB of buffers while it transfers a blob. */
const connectionsMaxDefault = 4_096;
const connectionsPerAddressMaxDefault = 1_024;

/**
 * Creates a server that is not listening yet. To stop it, call `close`, then call
 * `closeIdleConnections` periodically until it has closed: a keep-alive connection outlives the
 * request that was in flight on it.
 */
export function createHttpServer(
  env: Env,
  handler: HttpHandler,
  options: HttpServerOptions,
): Server {
  const server = createServer(httpOptions(options));
  equip(env, server, { handler, options });
  return server;
}

/** Like `createHttpServer`, over TLS 1.2 or 1.3. Throws if node:tls rejects the key pair. */
export function createHttpsServer(
  env: Env,
  handler: HttpHandler,
  options: HttpServerOptions & { readonly tls: KeyPair; readonly handshakeMs?: number },
): TlsServer {
  const server = createTlsServer({
    ...httpOptions(options),
    ...secureContextOf(options.tls),
    ALPNProtocols: ["http/1.1"],
    handshakeTimeout: options.handshakeMs ?? handshakeMsDefault,
  });
  equip(env, server, { handler, options });
  server.on("tlsClientError", (error, socket) => {
    const { remoteAddress: client = "" } = socket;
    env.log.debug("TLS handshake failed", { client, error: errorMessage(error) });
    // node:https treats this as an HTTP parse error, whose response would wait forever for the
    // handshake.
    socket.destroy();
  });
  return server;
}

/**
 * Uses the key pair for new connections; open ones are unaffected. If node:tls rejects the pair,
 * this throws and changes nothing.
 */
export function replaceKeyPair(server: TlsServer, pair: KeyPair): void {
  server.setSecureContext(secureContextOf(pair));
}

function secureContextOf({ certificate, key }: KeyPair) {
  return { cert: certificate, key, minVersion: "TLSv1.2" } as const;
}

function httpOptions(options: HttpServerOptions): ServerOptions {
  return {
    keepAliveTimeout: keepAliveMs,
    headersTimeout: options.headMs ?? headMsDefault,
    connectionsCheckingInterval: Math.min(headCheckMs, options.headMs ?? headMsDefault),
    requestTimeout: 0,
    maxHeaderSize: headBytesMax,
    noDelay: true,
  };
}

interface Equipment {
  readonly handler: HttpHandler;
  readonly options: HttpServerOptions;
}

function equip(env: Env, server: Server, { handler, options }: Equipment): void {
  const trustedProxies = options.trustedProxies ?? [];
  server.timeout = options.stallMs;
  const resolveForwarding = createResolveForwarding(env, trustedProxies, options.proxyHops);
  const onRequest = (
    request: IncomingMessage,
    response: ServerResponse,
    expectsContinue: boolean,
  ): void => {
    if (!server.listening) response.shouldKeepAlive = false;
    if (refuseLargeHead(request, response)) return;
    takeOriginForm(request);
    resolveForwarding(request);
    handler.handle(request, response, expectsContinue);
  };
  server.on("request", (request, response) => onRequest(request, response, false));
  server.on("checkContinue", (request, response) => onRequest(request, response, true));
  const clientOf = createClientOfSocket(trustedProxies);
  const connections = new Connections(server, { clock: env.clock, clientOf });
  const limits = {
    max: options.connectionsMax ?? connectionsMaxDefault,
    perAddressMax: options.connectionsPerAddressMax ?? connectionsPerAddressMaxDefault,
    clientOf,
  };
  limitConnections(env, { server, connections }, limits);
  const deliveries = new DeliveryWatch(server, options.stallMs);
  server.on("timeout", (socket) => {
    const exchange = connections.current(socket);
    const isAlive =
      deliveries.isDelivering(socket) || (exchange !== null && isWorking(handler, exchange));
    if (!isAlive) socket.destroy();
    else socket.setTimeout(options.stallMs); // tidy: the socket's own, which counts from a byte
  });
  server.on("clientError", (error: NodeJS.ErrnoException, socket: Socket) => {
    env.log.debug("received an invalid HTTP request", { code: error.code ?? "" });
    // If another response is in flight, the client would read this one as part of it.
    if (socket.writable && connections.takesAnswer(socket)) socket.end(badRequestOf(error.code));
    else socket.destroy();
  });
}

/**
 * By default, the server is working if the whole request has arrived and no response has started.
 */
function isWorking(handler: HttpHandler, { request, response }: Exchange): boolean {
  return handler.isWorking(request) ?? (request.complete && !response.headersSent);
}

/** A request that the parser rejects has no response object, so the response is written by hand. */
function badRequestOf(code: string | undefined): string {
  const status =
    code === "HPE_HEADER_OVERFLOW"
      ? "431 Request Header Fields Too Large"
      : code === "ERR_HTTP_REQUEST_TIMEOUT"
        ? "408 Request Timeout"
        : "400 Bad Request";
  return `HTTP/1.1 ${status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`;
}
