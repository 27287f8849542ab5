// A server's listening port, with optional TLS. Like PD, it can serve gRPC and an HTTP API on one
// address: a connection that starts with the HTTP/2 preface goes to gRPC, any other to the HTTP
// server.

import type { IncomingMessage, Server as PageServer } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, TLSSocket, type Server as TlsServer } from "node:tls";
import { type Clock, errorMessage, IoError } from "@sampan/env";

/** Contents of PEM files. */
export interface ServerIdentity {
  readonly certificate: string;
  readonly key: string;
  /** The CAs that may sign client certificates, or null if clients need no certificate. */
  readonly clientAuthorities: string | null;
}

export interface PortAddress {
  /** Empty means all interfaces. */
  readonly host: string;
  readonly port: number;
}

export interface PortOptions {
  readonly tls?: ServerIdentity | null;
  /** Serves the connections that are not gRPC. It must not listen itself. */
  readonly pages?: PageServer | null;
}

export interface Port {
  /** The bound port, which is the assigned one if 0 was requested. */
  readonly port: number;
  /** Replaces the certificate for new connections. Does nothing without TLS. */
  replaceIdentity(identity: ServerIdentity): void;
  /** Stops accepting connections and closes the HTTP API's connections. */
  close(): void;
}

/** The start of the HTTP/2 preface (RFC 9113, section 3.4), which is enough to identify it. */
const preface = Buffer.from("PRI ");
/** The timeout for the TLS handshake and for a connection's first bytes. */
const greetingMs = 10_000;
/** The time in which a request to the HTTP API must arrive. */
const pageMs = 30_000;
/** The further time for a request that has arrived in full, such as for a list of all regions. */
const responseMsMax = 600_000;

/**
 * The kernel probes a silent client, and closes the connection if its machine is gone. Unlike an HTTP/2
 * ping, this needs no answer from the client's process, so it never drops one that is only busy.
 */
const socketOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 10_000 };

/** Throws an `IoError` with the code `cannot-listen` and the system's reason. */
export async function openPort(
  clock: Clock,
  address: PortAddress,
  takes: PortOptions & { readonly calls: (socket: Socket) => void },
): Promise<Port> {
  const { tls = null, pages = null } = takes;
  const calls = (socket: Socket): void => {
    // Node refuses HTTP/2 on a connection that negotiated HTTP/1.1. Some gRPC clients in TiDB offer
    // both, because they share their TLS settings with its HTTP client.
    if (socket instanceof TLSSocket) socket.alpnProtocol = "h2";
    takes.calls(socket);
  };
  /** All sockets except gRPC's, which close on their own or with the gRPC server. */
  const others = new Set<Socket>();
  const requests = new WeakMap<Socket, IncomingMessage>();
  pages?.on("request", (request) => requests.set(request.socket, request));
  const handleHttpApi = (server: PageServer, socket: Socket): void => {
    let timer = clock.timer(pageMs, () => {
      if (requests.get(socket)?.complete !== true) socket.destroy();
      else timer = clock.timer(responseMsMax, () => socket.destroy());
    });
    socket.once("close", () => timer.cancel());
    server.emit("connection", socket);
  };
  const greet = (socket: Socket): void => {
    socket.on("error", () => socket.destroy());
    // A TLS handshake can finish after the port has closed.
    if (!server.listening) socket.destroy();
    else if (pages === null) calls(socket);
    else {
      others.add(socket);
      socket.once("close", () => others.delete(socket));
      sort(clock, socket, (isCall) => {
        if (isCall && others.delete(socket)) calls(socket);
        else handleHttpApi(pages, socket);
      });
    }
  };
  const server = tls === null ? createServer(socketOptions, greet) : secureServer(tls, greet);
  const port = await listen(server, address);
  return {
    port,
    replaceIdentity(identity) {
      if (tls !== null) (server as TlsServer).setSecureContext(contextOf(identity));
    },
    close() {
      server.close();
      for (const socket of others) socket.destroy();
    },
  };
}

function secureServer(identity: ServerIdentity, greet: (socket: Socket) => void): Server {
  const isMutual = identity.clientAuthorities !== null;
  const server = createTlsServer(
    {
      ...contextOf(identity),
      requestCert: isMutual,
      rejectUnauthorized: isMutual,
      // HTTP/2 connections go to gRPC. An HTTP client that offers both protocols, as TiDB's and curl
      // do, must therefore get HTTP/1.1.
      ALPNProtocols: ["http/1.1", "h2"],
      handshakeTimeout: greetingMs,
      ...socketOptions,
    },
    greet,
  );
  // Node reports a handshake that times out, but leaves its socket open.
  return server.on("tlsClientError", (_, socket) => socket.destroy());
}

function contextOf({ certificate: cert, key, clientAuthorities }: ServerIdentity) {
  const ca = clientAuthorities === null ? {} : { ca: clientAuthorities };
  return { cert, key, ...ca, minVersion: "TLSv1.2" } as const;
}

function listen(server: Server, { host, port }: PortAddress): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once("error", (error) =>
      reject(new IoError("cannot-listen", errorMessage(error), error)),
    );
    server.listen({ port, ...(host === "" ? {} : { host }) }, () => {
      resolve((server.address() as AddressInfo).port);
    });
  });
}

/**
 * Detects the protocol. The bytes are put back only at the end, as `unshift` re-emits `readable`.
 */
function sort(clock: Clock, socket: Socket, tell: (isCall: boolean) => void): void {
  const timer = clock.timer(greetingMs, () => socket.destroy());
  socket.once("close", () => timer.cancel());
  let seen = Buffer.alloc(0);
  const look = (): void => {
    const bytes: Buffer | null = socket.read();
    if (bytes === null) return;
    seen = Buffer.concat([seen, bytes]);
    const isPart = seen.length < preface.length && preface.subarray(0, seen.length).equals(seen);
    if (isPart) return;
    timer.cancel();
    socket.off("readable", look);
    socket.unshift(seen);
    tell(seen.subarray(0, preface.length).equals(preface));
  };
  socket.on("readable", look);
}
