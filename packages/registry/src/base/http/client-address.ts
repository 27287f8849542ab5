// Identifies the client of a request for rate limits. The address is the connection's peer, or the
// one that a trusted proxy reports (forwarding.ts). Behind an untrusted proxy all clients count as
// one. Unauthenticated clients can then use up the shared allowance of wrong passwords, which
// delays new logins, but not those whose password was accepted before (password-login.ts).

import { isIPv6 } from "node:net";

/** All requests without a connection count as this one client. */
const nowhere = "";

/**
 * Returns the IPv4 address, or the /64 network of an IPv6 address: providers assign at least a /64.
 */
export function clientOf(address: string | null): string {
  if (address === null) return nowhere;
  const plain = plainAddress(address);
  return isIPv6(plain) ? network(plain) : plain;
}

/** Returns the full address, for logs. */
export function shownAddress(address: string | null): string {
  return address === null ? "unknown" : plainAddress(address);
}

/** Unwraps an IPv4-mapped IPv6 address, which a dual-stack socket reports. */
export function plainAddress(address: string): string {
  return /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1] ?? address;
}

function network(address: string): string {
  const [head = "", tail] = address.toLowerCase().split("::");
  const before = groupsOf(head);
  const after = tail === undefined ? [] : groupsOf(tail);
  const zeros = Array.from({ length: Math.max(0, 8 - before.length - after.length) }, () => "0");
  return `${[...before, ...zeros, ...after].slice(0, 4).join(":")}::/64`;
}

function groupsOf(text: string): string[] {
  if (text === "") return [];
  return text.split(":").map((group) => group.replace(/^0+(?=.)/, ""));
}
