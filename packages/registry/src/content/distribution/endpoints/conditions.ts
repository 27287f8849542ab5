// Conditional requests for content addressed by digest (RFC 9110, section 13). Hot path.

import type { Digest } from "@sampan/oci/model";

export function etagOf(digest: Digest): string {
  return `"${digest}"`;
}

/**
 * Returns true if `If-None-Match` matches the digest. Docker and older clients send it without the
 * quotes, which is accepted too.
 */
export function isKnownToClient(ifNoneMatch: string | null, digest: Digest): boolean {
  if (ifNoneMatch === null) return false;
  if (ifNoneMatch === "*") return true;
  return ifNoneMatch.split(",").some((part) => {
    const tag = part.trim().replace(/^W\//, "");
    return tag === digest || tag === etagOf(digest);
  });
}

/**
 * `If-Range` matches only this content's ETag. A date never matches, because no `Last-Modified` is
 * sent (section 13.1.5).
 */
export function isRangeWanted(ifRange: string | null, digest: Digest): boolean {
  return ifRange === null || ifRange === etagOf(digest);
}
