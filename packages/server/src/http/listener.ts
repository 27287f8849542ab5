// Starts an HTTP server with readable errors, and shuts it down gracefully within a timeout.

import type { Server } from "node:http";
import { isIP, type Server as NetServer } from "node:net";
import { type Env, err, errorCode, errorMessage, ok, type Result } from "@sampan/env";
import { Connections } from "@sampan/registry/http/connections";
import { type Address, formatAddress } from "../config/config.ts";

export interface Listener {
  /** The bound address, with the actual port if 0 was requested. */
  readonly address: Address;
  /** Stops accepting connections, waits for in-flight requests, then closes the rest. */
  drain(timeoutMs: number): Promise<void>;
  /** True if a request is in flight, or a new connection has yet to send one. */
  isBusy(): boolean;
}

export interface ListenOptions {
  readonly address: Address;
  /** The flag that sets the address, for error messages. */
  readonly flag: string;
}

/**
 * Connections that wait to be accepted. Beyond Node's default of 511, the kernel would drop those of a
 * burst, and their clients would try again only after 1, 3 and 7 seconds.
 */
export const backlog = 4096;

/**
 * The server's request handlers must already be attached. The error is one line for the operator.
 */
export async function listen(
  env: Env,
  server: Server,
  options: ListenOptions,
): Promise<Result<Listener, string>> {
  const { host, port } = options.address;
  const connections = new Connections(server);
  const failure = await new Promise<unknown>((resolve) => {
    server.once("error", resolve);
    server.listen({ port, backlog, ...(host === "" ? {} : { host }) }, () => {
      server.off("error", resolve);
      resolve(null);
    });
  });
  if (failure !== null) return err(explainListen(options, failure));

  const bound = server.address();
  const actual = typeof bound === "object" && bound !== null ? bound.port : port;
  return ok({ address: { host, port: actual }, ...controlsOf(env, { server, connections }) });
}

/** Takes over a socket that already listens, such as one that another process has sent. */
export function listenOn(env: Env, server: Server, socket: NetServer): Omit<Listener, "address"> {
  const connections = new Connections(server);
  server.listen(socket, backlog);
  return controlsOf(env, { server, connections });
}

function controlsOf(env: Env, { server, connections }: Draining): Omit<Listener, "address"> {
  return {
    drain: (timeoutMs) => drain(env, { server, connections }, timeoutMs),
    isBusy: () => connections.isBusy(),
  };
}

/** How often a drain checks for idle connections, which keep-alive would hold for 75 s. */
const idleCheckMs = 20;
/**
 * How long a new connection has to send a request. Browsers and load balancers open some that never
 * do.
 */
const freshWaitMs = 500;

interface Draining {
  readonly server: Server;
  readonly connections: Connections;
}

async function drain(
  env: Env,
  { server, connections }: Draining,
  timeoutMs: number,
): Promise<void> {
  // `close` calls this method. It never closes unused connections, and treats a response as
  // finished before its bytes are sent.
  server.closeIdleConnections = () => {};
  let closed = false;
  server.close(() => {
    closed = true;
  });
  // The server does not count connections that were accepted before it took over the socket.
  const isDrained = (): boolean => closed && connections.size === 0;
  const start = env.clock.monotonic();
  const end = start + timeoutMs;
  while (!isDrained() && env.clock.monotonic() < end) {
    connections.destroyIdle({ sparesFresh: env.clock.monotonic() < start + freshWaitMs });
    await env.clock.sleep(idleCheckMs);
  }
  if (isDrained()) return;
  env.log.warn("drain timeout expired; closing the remaining connections", { timeoutMs });
  server.closeAllConnections();
}

/** Returns one line for the operator, with the address, the cause and the remedy. */
export function explainListen({ address, flag }: ListenOptions, error: unknown): string {
  const location = formatAddress(address);
  switch (errorCode(error)) {
    case "EADDRINUSE":
      return `${location} is in use by another program; stop that, or choose another with ${flag}`;
    case "EACCES":
      return `${location} needs privileges (permission denied); choose a port above 1023 with ${flag}`;
    case "EADDRNOTAVAIL":
      return `${location} is not an address of this machine; choose another with ${flag}`;
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return `the name ${address.host} cannot be resolved; choose another with ${flag}`;
    case "EAFNOSUPPORT":
      return `this machine has no IPv${isIP(address.host)}; choose another with ${flag}`;
    default:
      return `cannot listen on ${location}: ${errorMessage(error)}; choose another with ${flag}`;
  }
}
