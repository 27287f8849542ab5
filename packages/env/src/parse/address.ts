// Parses and formats network addresses: `host:port`, with an IPv6 host in brackets.

import { isIPv6 } from "node:net";
import { err, ok, type Result } from "../result.ts";

export interface Address {
  /** A name or an IP address without brackets. If empty, it means all interfaces. */
  readonly host: string;
  readonly port: number;
}

export interface AddressOptions {
  /** Rejects `:8080`. Set this for an address to connect to. */
  readonly requireHost?: boolean;
  /** Accepts and drops a leading `http://` or `https://` and a trailing slash. */
  readonly allowUrl?: boolean;
  /** The port of an address that has none. By default the port is required. */
  readonly defaultPort?: number;
}

/** Parses `example.com:8080`, `127.0.0.1:8080`, `[::1]:8080` or `:8080`. */
export function parseAddress(text: string, options: AddressOptions = {}): Result<Address, string> {
  let rest = text.trim();
  if (options.allowUrl === true) rest = rest.replace(/^https?:\/\//i, "").replace(/\/$/, "");
  if (rest === "") return err("is empty");
  const scheme = /^[a-z][a-z0-9+.-]*:\/\//i.exec(rest)?.[0];
  if (scheme !== undefined) return err(`is a URL (remove ${scheme})`);
  if (rest.includes("/")) return err("has a path");
  if (rest.includes("@")) return err("contains credentials");
  if (/^\d+$/.test(rest)) return err("is a port without a host");

  const match = /^(?:\[([^[\]\s]+)\]|([^:[\]\s]*))(?::([^:[\]]*))?$/.exec(rest);
  if (match === null) {
    const needsBrackets = isIPv6(rest) || isIPv6(rest.replace(/:\d+$/, ""));
    return err(needsBrackets ? "needs brackets around the IPv6 address" : "is not an address");
  }
  const host = match[1] ?? match[2] ?? "";
  if (host.includes(":") && !isIPv6(host)) return err("has an invalid IPv6 address");
  if (host === "" && options.requireHost === true) return err("has no host");
  const port = match[3] ?? options.defaultPort?.toString() ?? "";
  if (port === "") return err("has no port");
  if (!/^\d+$/.test(port)) return err("has a port that is not a number");
  return Number(port) > 65_535 ? err("has a port above 65535") : ok({ host, port: Number(port) });
}

/** Returns `127.0.0.1:8080`, `[::1]:8080` or `:8080`. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127(\.\d{1,3}){3}$/.test(host);
}
