// Sanitizes the forwarding headers: afterwards they hold what a trusted proxy reported, or are
// absent. Otherwise any client could poison a cache with a `Location` or realm of its choice, and
// guess passwords from an unlimited number of forged addresses. Hot path.

import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import type { Env } from "@sampan/env";
import { plainAddress } from "./client-address.ts";
import { readForwarded } from "./forwarded.ts";
import { createIsWithin, type Network } from "./networks.ts";

/** Leaves `X-Forwarded-Proto`, `-Host` and `-For` with one value each, or removes them. */
export type ResolveForwarding = (request: IncomingMessage) => void;

export function createResolveForwarding(
  env: Env,
  trustedProxies: readonly Network[],
  hopsMax?: number,
): ResolveForwarding {
  const isTrusted = createIsWithin(trustedProxies);
  let hasWarned = false;
  const warnOnce = (peer: string): void => {
    if (hasWarned) return;
    hasWarned = true;
    env.log.warn(
      "ignoring forwarding headers from an untrusted proxy; to trust it, add its network " +
        "to trustedProxies (logged only once)",
      { peer },
    );
  };
  return (request) => {
    const { headers, socket } = request;
    const isForwarded =
      headers["x-forwarded-for"] !== undefined ||
      headers["x-forwarded-proto"] !== undefined ||
      headers["x-forwarded-host"] !== undefined ||
      headers.forwarded !== undefined;
    if (isForwarded) {
      const peer = plainAddress(socket.remoteAddress ?? "");
      const said = isTrusted(peer) ? readForwarded(headers, isTrusted, hopsMax) : null;
      if (said === null) warnOnce(peer);
      delete headers.forwarded;
      put(headers, "x-forwarded-for", said?.client ?? null);
      put(headers, "x-forwarded-host", said?.host ?? null);
      put(headers, "x-forwarded-proto", said?.proto ?? null);
    }
    // Without a proxy in between the scheme is that of the connection itself.
    if (socket instanceof TLSSocket) headers["x-forwarded-proto"] ??= "https";
  };
}

function put(headers: IncomingMessage["headers"], name: string, value: string | null): void {
  if (value === null) delete headers[name];
  else headers[name] = value;
}

/**
 * Returns the client address that a trusted proxy reported, or else the connection's peer, or null
 * if there is none. The request's forwarding headers must have been sanitized.
 */
export function clientAddressOf({ headers, socket }: IncomingMessage): string | null {
  const forwarded = headers["x-forwarded-for"];
  return typeof forwarded === "string" ? forwarded : (socket.remoteAddress ?? null);
}
