// Determines the registry's external origin: the configured URL, or else the one in the request's
// headers. It is only ever sent back to the same client, in `Location` and in the realm of an
// authentication challenge. Hot path.

import type { IncomingHttpHeaders } from "node:http";
import { isRegistryHost } from "@sampan/oci/model";

/** Returns the scheme, host and port without a trailing slash, or "" if the host is invalid. */
export type OriginOf = (headers: IncomingHttpHeaders) => string;

/** If `externalUrl` is null, the origin is read from each request. */
export function createOriginOf(externalUrl: string | null): OriginOf {
  if (externalUrl !== null) {
    const origin = new URL(externalUrl).origin;
    return () => origin;
  }
  // Almost all requests have the same host, so it is validated only when it changes.
  let knownHost = "";
  let knownSound = false;
  return (headers) => {
    const host = first(headers["x-forwarded-host"]) ?? headers.host ?? "";
    if (host !== knownHost) {
      knownHost = host;
      knownSound = isRegistryHost(host);
    }
    if (!knownSound) return "";
    return first(headers["x-forwarded-proto"]) === "https" ? `https://${host}` : `http://${host}`;
  };
}

/** Proxies append, so the first value comes from the proxy nearest to the client. */
function first(value: string | string[] | undefined): string | null {
  const text = typeof value === "string" ? value : value?.[0];
  if (text === undefined) return null;
  const comma = text.indexOf(",");
  return comma === -1 ? text : text.slice(0, comma).trim();
}
