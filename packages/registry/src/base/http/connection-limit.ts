// Limits a server's connections, in total and per client. At a limit, a new connection replaces the one
// that has been idle for longest, so that clients who wait to retry cannot lock others out. If none is
// idle, the new one is closed before anything is read, which is cheap. The client sees a reset and retries.

import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { Env } from "@sampan/env";
import { clientOf, plainAddress } from "./client-address.ts";
import type { Connections } from "./connections.ts";
import { createIsWithin, type Network } from "./networks.ts";

export interface ConnectionLimits {
  readonly max: number;
  readonly perAddressMax: number;
  readonly clientOf: ClientOfSocket;
}

type ClientOfSocket = (socket: Socket) => string | null;

/** A proxy has no client key, because its clients cannot be identified before a request. */
export function createClientOfSocket(trustedProxies: readonly Network[]): ClientOfSocket {
  const isProxy = createIsWithin(trustedProxies);
  return ({ remoteAddress }) =>
    remoteAddress === undefined || isProxy(plainAddress(remoteAddress))
      ? null
      : clientOf(remoteAddress);
}

export function limitConnections(
  env: Env,
  { server, connections }: { readonly server: Server; readonly connections: Connections },
  limits: ConnectionLimits,
): void {
  const refused = env.metrics.counter("sampan_http_connections_refused_total", {
    help: "Connections rejected because the total or per-client connection limit was reached.",
    labels: ["limit"],
  });
  const replaced = env.metrics.counter("sampan_http_connections_replaced_total", {
    help: "Idle connections closed to admit a new one at the total or per-client connection limit.",
    labels: ["limit"],
  });
  const counts = new Map<string, number>();
  let total = 0;
  const count = (client: string | null, by: number): void => {
    total += by;
    if (client === null) return;
    const open = (counts.get(client) ?? 0) + by;
    if (open === 0) counts.delete(client);
    else counts.set(client, open);
  };
  const reachedLimit = (client: string | null): "address" | "all" | null => {
    if (client !== null && (counts.get(client) ?? 0) >= limits.perAddressMax) return "address";
    return total >= limits.max ? "all" : null;
  };
  server.prependListener("connection", (socket: Socket) => {
    const client = limits.clientOf(socket);
    const limit = reachedLimit(client);
    if (limit !== null && !connections.destroyLongestIdle(limit === "address" ? client : null)) {
      refused.add(1, { limit });
      socket.destroy();
      return;
    }
    if (limit !== null) replaced.add(1, { limit });
    count(client, 1);
    socket.once("close", () => count(client, -1));
  });
}
