// Detects cross-site request forgery (CSRF). A browser that has logged in with Basic authentication
// adds the password to cross-site requests, and a plain HTML form needs no CORS permission to send
// one.

import type { IncomingHttpHeaders } from "node:http";
import type { OriginOf } from "./origin.ts";

/** RFC 9110, section 9.2.1. */
const safeMethods: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);

/**
 * Returns true if the request has an unsafe method and comes from another site's page. Browsers
 * identify the sender in `Sec-Fetch-Site` (Fetch Metadata) and `Origin` (RFC 6454, section 7;
 * `null` if the page hides it); other clients send neither. A proxy may rewrite `Host`, so the
 * registry's external origin is accepted too.
 */
export function isCrossSite(
  method: string,
  headers: IncomingHttpHeaders,
  originOf: OriginOf,
): boolean {
  if (safeMethods.has(method)) return false;
  if (headers["sec-fetch-site"] === "cross-site") return true;
  const { origin, host = "" } = headers;
  if (origin === undefined) return false;
  const from = parseUrl(origin);
  if (from === null) return true;
  // An origin omits the scheme's default port, but `Host` may include it.
  const own = [`${from.protocol}//${host}`, originOf(headers)].map((url) => parseUrl(url)?.host);
  return !own.includes(from.host);
}

function parseUrl(text: string): URL | null {
  return URL.parse(text);
}
