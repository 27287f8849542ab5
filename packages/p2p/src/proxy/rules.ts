// The patterns that select URLs for the swarm and hosts for interception. Pure.

import { err, ok, type Result } from "@sampan/env";

const patternCharsMax = 1_024;

export interface HostPattern {
  /** A host name, `*.example.com` for its subdomains, or `*` for every host. */
  readonly host: string;
  /** Null matches every port. */
  readonly port: number | null;
}

export interface ProxyRule extends HostPattern {
  /** Null matches both HTTP and HTTPS. */
  readonly protocol: string | null;
  /** Matches the whole path. `*` stands for any text, including slashes. */
  readonly path: string;
}

/** Parses `HOST[:PORT]`. The error is a clause with the input as its subject. */
export function parseHostPattern(text: string): Result<HostPattern, string> {
  const [, wildcard = "", name = "", port] =
    /^(\*\.|\*(?=:|$))?(\[[\da-f:.]+\]|[\p{L}\p{N}_.-]*)(?::(\d{1,5}))?$/iu.exec(text.trim()) ?? [];
  const isAny = wildcard === "*";
  if (!isAny && (name.startsWith(".") || !URL.canParse(`http://${name}`))) {
    return err("is not a host such as example.com or *.example.com");
  }
  if (port !== undefined && (Number(port) < 1 || Number(port) > 65_535)) {
    return err("has a port outside 1 to 65535");
  }
  const host = isAny ? "*" : `${wildcard}${new URL(`http://${name}`).hostname}`;
  return ok({ host, port: port === undefined ? null : Number(port) });
}

/** Parses `[SCHEME://]HOST[:PORT][/PATH]`. A path that ends with a slash covers all below it. */
export function parseProxyRule(text: string): Result<ProxyRule, string> {
  if (text.length > patternCharsMax) return err(`is longer than ${patternCharsMax} characters`);
  const [, scheme, authority = "", typed = "/"] =
    /^(?:(\w+):\/\/)?([^/]*)(\/.*)?$/.exec(text.trim()) ?? [];
  if (scheme !== undefined && !/^https?$/i.test(scheme)) return err("is not an http or https URL");
  if (/[?#]/.test(typed)) return err("has a query or fragment; a rule matches only the path");
  if (/[\\^$]/.test(text)) return err("looks like a regular expression; use * for any text");
  if (isDragonflyRule(authority, typed)) {
    return err(
      "looks like a Dragonfly regular expression, but a rule starts with a host and uses * for " +
        "any text (for images, use sampan agent setup instead of the proxy)",
    );
  }
  const host = parseHostPattern(authority);
  if (!host.ok) return host;
  const { pathname } = new URL(`http://host${typed}`);
  return ok({
    ...host.value,
    protocol: scheme === undefined ? null : `${scheme.toLowerCase()}:`,
    path: pathname.endsWith("/") ? `${pathname}*` : pathname,
  });
}

/** `.*` alone proves nothing: `example.com/model.*` is a valid pattern for any file extension. */
function isDragonflyRule(authority: string, path: string): boolean {
  return authority.startsWith(".*") || /(?:^|\/)blobs\/sha256\.[*+]/.test(authority + path);
}

export function matchesHost({ host, port }: HostPattern, url: URL): boolean {
  const actual = Number(url.port || (url.protocol === "https:" ? 443 : 80));
  return (port === null || port === actual) && matchesWildcards(host, url.hostname);
}

export function matchesRule(rule: ProxyRule, url: URL): boolean {
  if (rule.protocol !== null && rule.protocol !== url.protocol) return false;
  return matchesHost(rule, url) && matchesWildcards(rule.path, url.pathname);
}

/** Does not backtrack, because clients choose the text. */
function matchesWildcards(pattern: string, text: string): boolean {
  const [first = "", ...parts] = pattern.split("*");
  const last = parts.pop();
  if (last === undefined) return text === first;
  if (!text.startsWith(first)) return false;
  let at = first.length;
  for (const part of parts) {
    const found = text.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return text.length - last.length >= at && text.endsWith(last);
}
