// Rules for the URLs of an OpenID Connect issuer.

const loopbackHost = /^(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])$/;

/** Returns why keys and secrets must not travel over this URL, or null if they may. */
export function unsafeUrlReason(text: string): string | null {
  const url = URL.parse(text);
  if (url === null || !["https:", "http:"].includes(url.protocol)) {
    return `${JSON.stringify(text.slice(0, 256))} is not a URL that starts with https://`;
  }
  if (url.username !== "" || url.password !== "") {
    return `the URL of ${url.origin} must not contain a user name or password`;
  }
  if (url.protocol === "http:" && !loopbackHost.test(url.hostname)) {
    return `${url.origin} must use https://; http:// is allowed only on a loopback address`;
  }
  return null;
}

/** Drops a trailing slash, which some issuers have and people often add or omit. */
export function issuerName(url: string): string {
  return url.replace(/\/+$/, "");
}

export function isSameIssuer(first: string, second: string): boolean {
  return issuerName(first) === issuerName(second);
}
