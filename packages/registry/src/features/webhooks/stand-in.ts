// The URL that is stored in place of a sealed one (hidden-addresses.ts).

import { hash } from "node:crypto";

/** Returns a stand-in unchanged. */
export function standInFor(address: string): string {
  if (/^\w+:\/\/[^/]+\/hidden-[0-9a-f]{32}$/.test(address)) return address;
  return `${URL.parse(address)?.origin ?? "http://invalid"}/hidden-${hash("sha256", address).slice(0, 32)}`;
}
