// Applies the proxy and CA settings to a library that sends its own requests, such as the AWS SDK.

import http, { type ClientRequest } from "node:http";
import https from "node:https";
import { isIP } from "node:net";
import { hostOf, proxyFor } from "./proxy-settings.ts";
import { guardRequest } from "./socket-errors.ts";
import { serverNameFor, systemContext } from "./tls-settings.ts";

/** Methods that Node's agents and requests use on each other, but that its types omit. */
interface Pool {
  addRequest(request: ClientRequest, options: https.RequestOptions): void;
  destroy(): void;
}
interface Waiting {
  onSocket(socket: undefined, error: unknown): void;
}

/** Returns a keep-alive agent that trusts the system's CAs and honours HTTPS_PROXY and NO_PROXY. */
export function createHttpsAgent(connectionsMax: number): https.Agent {
  return new RoutingAgent(connectionsMax);
}

/** Returns a keep-alive agent for `http://` requests. */
export function createHttpAgent(connectionsMax: number): http.Agent {
  const agent = new http.Agent({ keepAlive: true, maxSockets: connectionsMax });
  const pool = agent as unknown as Pool;
  const addRequest = pool.addRequest.bind(agent);
  pool.addRequest = (request, options) => {
    guardRequest(request);
    addRequest(request, options);
  };
  return agent;
}

/** Passes each request to a pool of direct connections or to a pool of tunnels. */
class RoutingAgent extends https.Agent {
  readonly #direct: Pool;
  #tunnel: Pool | null = null;

  constructor(maxSockets: number) {
    super({ keepAlive: true, maxSockets });
    this.#direct = new https.Agent({ keepAlive: true, maxSockets }) as unknown as Pool;
  }

  addRequest(request: ClientRequest, options: https.RequestOptions): void {
    guardRequest(request);
    this.#route(request, options).catch((error: unknown) => {
      (request as unknown as Waiting).onSocket(undefined, error);
    });
  }

  override destroy(): void {
    this.#direct.destroy();
    this.#tunnel?.destroy();
  }

  async #route(request: ClientRequest, options: https.RequestOptions): Promise<void> {
    const host = options.host ?? "";
    const url = new URL(`https://${isIP(host) === 6 ? `[${host}]` : host}:${options.port ?? 443}`);
    const secure = { ...options, secureContext: systemContext() };
    // The result of `viaHttpProxy` is already addressed to the proxy, but has the server's Host.
    if (request.path.startsWith("http://")) {
      this.#direct.addRequest(request, { ...secure, servername: serverNameFor(host) });
      return;
    }
    const proxy = await proxyFor(url);
    if (proxy === null) {
      this.#direct.addRequest(request, secure);
      return;
    }
    const { TunnelAgent } = await import("./proxy-tunnel.ts");
    this.#tunnel ??= new TunnelAgent(proxy, {
      protocol: "https:",
      connectionsMax: this.maxSockets,
      tls: { rejectUnauthorized: true },
      lookupFor: null,
    }) as unknown as Pool;
    this.#tunnel.addRequest(request, secure);
  }
}

/** The parts of an AWS SDK request that say where it goes. */
export interface SdkRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Addresses a signed `http://` request to HTTP_PROXY, if that applies. An agent cannot do this,
 * because the request line changes, and most proxies allow CONNECT only to port 443.
 */
export async function viaHttpProxy<Request extends SdkRequest>(request: Request): Promise<Request> {
  if (request.protocol !== "http:") return request;
  const url = new URL(`http://${request.hostname}:${request.port ?? 80}`);
  const proxy = await proxyFor(url);
  if (proxy === null) return request;
  const { protocol, port } = proxy.url;
  return {
    ...request,
    protocol,
    hostname: hostOf(proxy.url),
    port: Number(port || (protocol === "https:" ? 443 : 80)),
    path: `${url.origin}${request.path}`,
    headers: { ...request.headers, ...proxy.headers },
  };
}
