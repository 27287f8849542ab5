// Determines the supernode's listen address and advertised address.

import { hostname } from "node:os";
import { type Address, type Config, formatAddress } from "../config/config.ts";

const defaultPort = 8002;
const everywhere: Address = { host: "", port: defaultPort };

/**
 * `registry` is the address of the registry in the same process. A standalone supernode listens on
 * all interfaces: it exists for other machines, and mutual TLS protects its port.
 */
export function listenAddress(config: Config, registry: Address = everywhere): Address {
  const { listen, supernodeListen } = config;
  if (supernodeListen !== "auto" && supernodeListen !== null) return supernodeListen;
  // A registry on port 0 is probably one of several, so a fixed port would conflict.
  return { host: registry.host, port: listen.port === 0 ? 0 : defaultPort };
}

/** Returns the `host:port` for other nodes. `bound` has the actual port. */
export function advertisedAddress({ supernodeAddress }: Config, bound: Address): string {
  if (supernodeAddress !== null) return formatAddress(supernodeAddress);
  return addressForOthers(bound);
}

/** Returns a listener's `host:port`, with this machine's name if it is on all interfaces. */
export function addressForOthers(bound: Address): string {
  const isEverywhere = ["", "0.0.0.0", "::"].includes(bound.host);
  return formatAddress(isEverywhere ? { host: hostname(), port: bound.port } : bound);
}
