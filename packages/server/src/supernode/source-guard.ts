// Decides which addresses a supernode may contact for a file. Any node can name any URL, and
// services on loopback, such as the admin port, trust their callers to be on the same machine.

import { BlockList, isIP } from "node:net";
import { isForbiddenAddress, isLoopbackName } from "@sampan/p2p/source";
import { type Address, isLoopback } from "../config/config.ts";

/** A connection to an unspecified address also reaches this machine. */
const loopback = new BlockList();
loopback.addSubnet("127.0.0.0", 8, "ipv4");
loopback.addSubnet("0.0.0.0", 8, "ipv4");
loopback.addSubnet("::", 127, "ipv6");

/**
 * Loopback is allowed only if every node is on this machine, because the supernode listens on
 * loopback, or if the operator lists a loopback host in `sources`.
 */
export function fileAddressGuard(
  listen: Address,
  sources: readonly string[] | null,
): (address: string) => boolean {
  const allowsLoopback = isLoopback(listen.host) || sources?.some(isLoopbackName) === true;
  return (address) => {
    if (isForbiddenAddress(address)) return false;
    return allowsLoopback || !loopback.check(address, isIP(address) === 6 ? "ipv6" : "ipv4");
  };
}
