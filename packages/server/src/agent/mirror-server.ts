// The registry mirror's HTTP server, with limits sized for the container runtimes of one node.

import { createServer, type IncomingMessage, type Server } from "node:http";
import type { Socket } from "node:net";
import { DeliveryWatch } from "@sampan/env/delivery-watch";
import type { HttpHandler } from "@sampan/p2p/agent";
import { isLoopbackName } from "@sampan/p2p/source";
import { headBytesMax, refuseLargeHead, takeOriginForm } from "@sampan/registry/http/target";

/** Runtimes open a connection for each layer, and some for each range of a layer. */
const connectionsMax = 1_024;
const keepAliveMs = 75_000;
const headMs = 10_000;
/** A client that reads nothing for this long is disconnected. */
export const clientStallMs = 60_000;

export function createMirrorServer(
  handle: HttpHandler,
  { stallMs }: { readonly stallMs: number },
): Server {
  const options = {
    keepAliveTimeout: keepAliveMs,
    headersTimeout: headMs,
    requestTimeout: 0,
    maxHeaderSize: headBytesMax,
    noDelay: true,
  };
  const server = createServer(options, (request, response) => {
    if (!server.listening) response.shouldKeepAlive = false;
    if (refuseLargeHead(request, response)) return;
    nameProxiedRegistry(request);
    // Without this listener, Node also closes the connection while the client is waiting for the
    // agent. That wait can be long if pieces arrive over slow links.
    response.on("timeout", (socket: Socket) => {
      if (socket.writableLength > 0 && !deliveries.isDelivering(socket)) socket.destroy();
      else socket.setTimeout(stallMs);
    });
    handle(request, response);
  });
  const deliveries = new DeliveryWatch(server, stallMs);
  server.maxConnections = connectionsMax;
  server.timeout = stallMs;
  return server;
}

/**
 * Dragonfly's proxy and mirror share this port, so a client may use it as its HTTP proxy. The URL's host
 * is then the registry, unless the client has addressed the agent itself.
 */
function nameProxiedRegistry(request: IncomingMessage): void {
  const { url, headers, socket } = request;
  takeOriginForm(request);
  if (request.url === url) return;
  const { host = "" } = headers;
  const { localAddress = "", localPort } = socket;
  const address = localAddress.replace(/^::ffff:/, "");
  const isOwnName =
    isLoopbackName(host) || [`${address}:`, `[${address}]:`].some((own) => host.startsWith(own));
  if (isOwnName && host.endsWith(`:${localPort}`)) return;
  headers["x-dragonfly-registry"] ??= `${url?.split(":", 1)[0]}://${host}`;
}
