// A connection pool that tunnels through a proxy with CONNECT. It is loaded on first use.
//
// The proxy resolves the name that it is given, which could bypass the address guard. If the
// server's certificate is verified, no request can reach a server other than the named one, so the
// proxy gets the name. Otherwise a guarded client gives the proxy an address that it has checked.

import type { ClientRequest } from "node:http";
import type { LookupFunction, Socket } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import { IoError } from "@sampan/env";
import { HttpsProxyAgent } from "https-proxy-agent";
import { type ProxyServer, refusalOf } from "./proxy-settings.ts";
import { ignoreLateErrors } from "./socket-errors.ts";
import { systemContext } from "./tls-settings.ts";

export interface TunnelOptions {
  readonly protocol: string;
  readonly connectionsMax: number;
  readonly tls: { readonly rejectUnauthorized: boolean };
  /** Returns the guarded DNS lookup. It is null if all addresses are allowed. */
  readonly lookupFor: ((port: number) => LookupFunction) | null;
}

/** The request option that ends a connection attempt, which destroying the request does not do. */
export interface Cancellable {
  cancelled?: AbortSignal;
}

type ConnectOptions = Parameters<HttpsProxyAgent<string>["connect"]>[1];

export class TunnelAgent extends HttpsProxyAgent<string> {
  readonly #server: ProxyServer;
  readonly #options: TunnelOptions;

  constructor(server: ProxyServer, options: TunnelOptions) {
    const { connectionsMax: maxSockets } = options;
    super(server.url, { keepAlive: true, maxSockets, headers: server.headers });
    this.protocol = options.protocol;
    this.#server = server;
    this.#options = options;
  }

  override async connect(
    request: ClientRequest,
    options: ConnectOptions & Cancellable,
  ): Promise<Socket> {
    if (this.#server.url.protocol === "https:") {
      Object.assign(this.connectOpts, { secureContext: systemContext() });
    }
    const name = options.host ?? "";
    const target = {
      ...options,
      ...this.#options.tls,
      host: await this.#checkedHost(name, options.port),
      // Without this, the certificate of an IP address would be compared with the proxy's name.
      checkServerIdentity: (_: string, peer: PeerCertificate) => checkServerIdentity(name, peer),
    };
    options.cancelled?.throwIfAborted();
    const connecting = new AbortController();
    const cancel = () => connecting.abort();
    options.cancelled?.addEventListener("abort", cancel);
    let status = 0;
    request.once("proxyConnect", (response: { readonly statusCode: number }) => {
      status = response.statusCode;
    });
    try {
      // The base class reads these options before its first await.
      this.connectOpts = Object.assign({}, this.connectOpts, { signal: connecting.signal });
      const socket = await super.connect(request, target);
      ignoreLateErrors(socket);
      if (status === 200) return socket;
      // The base class would present the proxy's response as that of the server.
      socket.destroy();
      throw refusalOf(this.#server, status);
    } finally {
      options.cancelled?.removeEventListener("abort", cancel);
    }
  }

  async #checkedHost(name: string, port: number): Promise<string> {
    const { lookupFor, protocol, tls } = this.#options;
    if (lookupFor === null) return name;
    const isVerified = protocol === "https:" && tls.rejectUnauthorized;
    try {
      const address = await new Promise<string>((resolve, reject) => {
        lookupFor(port)(name, { all: true }, (error, found) => {
          if (error !== null) reject(error);
          else resolve(typeof found === "string" ? found : (found[0]?.address ?? ""));
        });
      });
      return isVerified ? name : address;
    } catch (error) {
      // Behind a proxy, public names often do not resolve.
      if (isVerified && !(error instanceof IoError)) return name;
      throw error;
    }
  }
}
