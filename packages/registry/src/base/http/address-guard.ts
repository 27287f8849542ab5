// Decides which IP addresses a webhook may reach: public ones, and those that the operator allows.
// The ranges follow IANA's registries of special-purpose addresses.

import { isIP } from "node:net";
import { createIsWithin, type IsWithin, type Network } from "./networks.ts";

const reservedIpv4 = [
  "0.0.0.0/8",
  "10.0.0.0/8",
  "100.64.0.0/10",
  "127.0.0.0/8",
  // Azure's platform services have a public address that only its own machines reach.
  "168.63.129.16/32",
  "169.254.0.0/16",
  "172.16.0.0/12",
  "192.0.0.0/24",
  "192.0.2.0/24",
  "192.88.99.0/24",
  "192.168.0.0/16",
  "198.18.0.0/15",
  "198.51.100.0/24",
  "203.0.113.0/24",
  "224.0.0.0/3",
];

/** Everything outside 2000::/3, then Teredo and its neighbours, documentation and 6to4. */
const reservedIpv6 = [
  "::/3",
  "4000::/2",
  "8000::/1",
  "2001::/23",
  "2001:db8::/32",
  "3fff::/20",
  "2002::/16",
];

export const allowHint = "the registry's operator can allow its network with SAMPAN_WEBHOOK_ALLOW";

export function createAddressGuard(allowed: readonly Network[]): IsWithin {
  // Each family has its own lists, because a BlockList also matches IPv4 addresses with IPv6 rules.
  const guardOf = (family: Network["family"], reserved: readonly string[]): IsWithin => {
    const isAllowed = createIsWithin(allowed.filter((network) => network.family === family));
    const isReserved = createIsWithin(
      reserved.map((text) => {
        const [address = "", bits] = text.split("/");
        return { address, bits: Number(bits), family };
      }),
    );
    return (address) => isAllowed(address) || !isReserved(address);
  };
  const mayReachIpv4 = guardOf("ipv4", reservedIpv4);
  const mayReachIpv6 = guardOf("ipv6", reservedIpv6);
  return (address) => {
    if (isIP(address) === 0 || address.includes("%")) return false;
    const ipv4 = isIP(address) === 4 ? address : embeddedIpv4(address);
    return ipv4 === null ? mayReachIpv6(address) : mayReachIpv4(ipv4);
  };
}

/** Returns the IPv4 address that an IPv4-mapped or a well-known NAT64 address leads to. */
function embeddedIpv4(address: string): string | null {
  const canonical = new URL(`http://[${address}]`).hostname;
  const match = /^\[(?:::ffff:(\w+):(\w+)|64:ff9b::(?:(\w+):)?(\w*))\]$/.exec(canonical);
  if (match === null) return null;
  const groups = [match[1] ?? match[3], match[2] ?? match[4]];
  const numbers = groups.map((group) => Number.parseInt(group || "0", 16));
  return numbers.flatMap((number) => [number >> 8, number & 0xff]).join(".");
}

/**
 * Returns false if the URL is refused whatever DNS says. This only gives an early error: names are
 * checked when a connection is made.
 */
export function mayBeReachable(address: string, mayReach: IsWithin): boolean {
  const host = new URL(address).hostname.replace(/^\[|\]$/g, "");
  if (/(?:^|\.)localhost\.?$/.test(host)) return mayReach("127.0.0.1") || mayReach("::1");
  return isIP(host) === 0 || mayReach(host);
}
