// Tests whether an IP address belongs to a list of networks.

import { BlockList, isIP } from "node:net";

/** A network in CIDR notation: an address and a prefix length (RFC 4632). */
export interface Network {
  readonly address: string;
  readonly bits: number;
  readonly family: "ipv4" | "ipv6";
}

export type IsWithin = (address: string) => boolean;

/** The returned function accepts plain IPv4 and IPv6 addresses, and is false for anything else. */
export function createIsWithin(networks: readonly Network[]): IsWithin {
  const list = new BlockList();
  for (const { address, bits, family } of networks) list.addSubnet(address, bits, family);
  return (address) => {
    const family = isIP(address);
    // A zone names an interface of one machine; no network is written with one.
    if (family === 0 || address.includes("%")) return false;
    return list.check(address, family === 6 ? "ipv6" : "ipv4");
  };
}
