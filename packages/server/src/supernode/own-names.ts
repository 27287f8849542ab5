// Lists the host names of the registry in this process. The supernode reads blobs for these names
// from the blob store instead of over the network.

import { hostname, networkInterfaces } from "node:os";
import { type Address, type Config, isLoopback } from "../config/config.ts";

export interface OwnNamesOptions {
  /** The registry's bound address. */
  readonly listen: Address;
  readonly externalUrl: string | null;
  /** Additional names from the configuration, as `host` or `host:port`. */
  readonly registryNames: readonly string[];
  /** Names and addresses of this machine. */
  readonly hosts: readonly string[];
}

export function ownNamesHere(config: Config, listen: Address): ReadonlySet<string> {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const hosts = [hostname(), ...addresses.map(({ address }) => address)];
  const { externalUrl, registryNames } = config;
  return ownNames({ listen, externalUrl, registryNames, hosts });
}

/** Returns lower-case names as they appear in image references. */
export function ownNames(options: OwnNamesOptions): ReadonlySet<string> {
  const { host, port } = options.listen;
  const everywhere = host === "" || host === "0.0.0.0" || host === "::";
  const local = ["localhost", "127.0.0.1", "::1"];
  const hosts = everywhere ? [...local, ...options.hosts] : isLoopback(host) ? local : [host];
  const names = hosts.map((name) => `${name.includes(":") ? `[${name}]` : name}:${port}`);
  if (options.externalUrl !== null) names.push(new URL(options.externalUrl).host);
  return new Set([...names, ...options.registryNames].map((name) => name.toLowerCase()));
}
