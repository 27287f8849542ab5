// Parses the forwarding headers: `Forwarded` (RFC 7239) or the three older `X-Forwarded-…` headers.
// Each proxy appends to the list, so it is read from the right. The last entry was written by the
// directly connected proxy. Anything to the left of the first untrusted address may be forged.

import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { plainAddress } from "./client-address.ts";
import type { IsWithin } from "./networks.ts";

/**
 * The client's request as the outermost trusted proxy saw it. A field is null if it was not
 * reported.
 */
export interface Forwarded {
  readonly client: string | null;
  readonly proto: string | null;
  readonly host: string | null;
}

const nothing: Forwarded = { client: null, proto: null, host: null };

/**
 * `Forwarded` is used only if there is no `X-Forwarded-…` header: a proxy that writes those ignores
 * `Forwarded` and passes on one that a client forged. Only the last `hopsMax` entries count.
 */
export function readForwarded(
  headers: IncomingHttpHeaders,
  isTrusted: IsWithin,
  hopsMax = Number.POSITIVE_INFINITY,
): Forwarded {
  const addresses = listOf(headers["x-forwarded-for"]);
  const protos = listOf(headers["x-forwarded-proto"]);
  const hosts = listOf(headers["x-forwarded-host"]);
  if (addresses.length + protos.length + hosts.length > 0) {
    const { client, fromRight } = walk(addresses.slice(-hopsMax), isTrusted);
    return { client, proto: nthLast(protos, fromRight), host: nthLast(hosts, fromRight) };
  }
  const elements = parseForwarded(headers.forwarded ?? "");
  if (elements === null || elements.length === 0) return nothing;
  const nodes = elements.map((element) => element.get("for") ?? "");
  const { client, fromRight } = walk(nodes.slice(-hopsMax), isTrusted);
  // The requested host may be reported by a proxy closer to the registry.
  const known = elements.slice(elements.length - 1 - fromRight);
  const say = (name: string) => known.find((element) => element.has(name))?.get(name) ?? null;
  return { client, proto: say("proto"), host: say("host") };
}

interface Walked {
  readonly client: string | null;
  /**
   * The position at which the walk stopped, counted from the right: the number of trusted proxies
   * passed.
   */
  readonly fromRight: number;
}

/** Walks outwards from the registry to the first entry that is untrusted or is not an address. */
function walk(nodes: readonly string[], isTrusted: IsWithin): Walked {
  let client: string | null = null;
  for (let fromRight = 0; fromRight < nodes.length; fromRight += 1) {
    const address = addressOf(nodes[nodes.length - 1 - fromRight] ?? "");
    if (address === null) return { client, fromRight };
    client = address;
    if (!isTrusted(address)) return { client, fromRight };
  }
  return { client, fromRight: Math.max(0, nodes.length - 1) };
}

/**
 * Parses `192.0.2.1`, `192.0.2.1:4711`, `2001:db8::1` or `[2001:db8::1]:4711`; otherwise returns
 * null.
 */
function addressOf(node: string): string | null {
  const bare =
    /^\[([^\]]*)\](?::\d+)?$/.exec(node)?.[1] ?? /^([\d.]+):\d+$/.exec(node)?.[1] ?? node;
  const address = plainAddress(bare);
  return isIP(address) === 0 || address.includes("%") ? null : address;
}

function nthLast(values: readonly string[], fromRight: number): string | null {
  return values[Math.max(0, values.length - 1 - fromRight)] ?? null;
}

/** node:http has already joined repeated header lines. */
function listOf(value: string | string[] | undefined): string[] {
  if (value === undefined) return [];
  return String(value)
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
}

/** One pair and its separator: `;` continues the same proxy's element, `,` starts the next. */
const pair = /[ \t]*([\w!#$%&'*+.^`|~-]+)=(?:"((?:[^"\\]|\\.)*)"|([^\s",;]+))[ \t]*(;|,|$)/y;

/**
 * Parameter names are lower-cased. Returns null if the header is malformed, so none of it is
 * trusted.
 */
function parseForwarded(text: string): ReadonlyMap<string, string>[] | null {
  if (text === "") return [];
  const elements: Map<string, string>[] = [new Map()];
  const pattern = new RegExp(pair);
  for (;;) {
    const [, name = "", quoted, bare = "", end] = pattern.exec(text) ?? [];
    if (end === undefined) return null;
    const value = quoted === undefined ? bare : quoted.replace(/\\(.)/g, "$1");
    elements.at(-1)?.set(name.toLowerCase(), value);
    if (end === "") return elements;
    if (end === ",") elements.push(new Map());
  }
}
