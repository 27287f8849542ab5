// Advertised addresses and listen errors for the store's and PD's ports.

import { hostname } from "node:os";
import { IoError } from "@sampan/env";
import { type Address, formatAddress } from "../config/config.ts";
import { explainListen, type ListenOptions } from "../http/listener.ts";

/** Returns the address to advertise. A listener on all interfaces uses `ownHost`. */
export function reachable(listener: Address, port: number, ownHost?: string): string {
  return formatAddress({ host: advertisedHost(listener, ownHost), port });
}

export function advertisedHost({ host }: Address, ownHost = hostname()): string {
  return ["", "0.0.0.0", "::"].includes(host) ? ownHost : host;
}

/** Returns a handler that rethrows a listen error with the flag that changes the address. */
export function naming(listenOptions: ListenOptions): (error: unknown) => never {
  return (error) => {
    const reason = error instanceof IoError ? error.cause : error;
    throw new IoError("cannot-listen", explainListen(listenOptions, reason), error);
  };
}
