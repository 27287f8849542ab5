// Parses `ldap_url`, which names one server or several with the same directory.

export const serversMax = 8;

const defaultPorts: Readonly<Record<string, string>> = { "ldap:": "389", "ldaps:": "636" };

/** An LDAP URL may end with a DN (RFC 4516), whose commas and spaces do not separate servers. */
const trailingDn = /(?<![:/])\/(?:[^\s,;]| +[\w.-]+ *=).*?(?=[\s,;]+ldaps?:\/\/|$)/gim;
/** A port or a part of a DN that was separated from its server must not be sent passwords as a host. */
const strayPart = /^\d+$|=/;

/**
 * Returns the servers, each with a port, or null if one is invalid or there are none or too many. They
 * are separated by spaces, commas, semicolons or lines. As in Harbor, the scheme is optional and port
 * 636 implies TLS. A host without a scheme has that of the server before it, so that `ldaps://a, b`
 * sends no password in clear text.
 */
export function parseServerUrls(text: string): URL[] | null {
  // A filter behind the DN would be ignored, and admit the users that it is meant to exclude.
  if (/[?#]./.test(text)) return null;
  const urls = new Map<string, URL>();
  let scheme = "ldap:";
  for (const part of text.replace(trailingDn, "").match(/[^\s,;]+/g) ?? []) {
    const url = parseServerUrl(part.includes("://") ? part : `${scheme}//${part}`);
    if (url === null || strayPart.test(part)) return null;
    urls.set(url.href, url);
    scheme = url.protocol;
  }
  return urls.size === 0 || urls.size > serversMax ? null : [...urls.values()];
}

function parseServerUrl(text: string): URL | null {
  const url = URL.parse(text);
  if (url === null) return null;
  const { protocol, hostname, port, username, password } = url;
  const defaultPort = defaultPorts[protocol];
  // A URL with credentials would be returned by the API and written to the log.
  const isPlain = username + password === "";
  if (defaultPort === undefined || hostname === "" || !isPlain) return null;
  const scheme = port === defaultPorts["ldaps:"] ? "ldaps:" : protocol;
  return new URL(`${scheme}//${hostname.toLowerCase()}:${port || defaultPort}`);
}

export const serverUrlsRule =
  `must be ldap://HOST[:PORT] or ldaps://HOST[:PORT], or up to ${serversMax} of them ` +
  "separated by spaces or commas";
