// The settings of the agent's HTTP proxy, and the checks that involve several of them.

import { err } from "@sampan/env";
import {
  type HostPattern,
  type ProxyRule,
  parseHostPattern,
  parseProxyRule,
} from "@sampan/p2p/proxy/rules";
import { formatAddress, isLoopback } from "./config.ts";
import { address, file, type Kind, line, listOf, networks, orOff } from "./kind.ts";
import { type ConfigOf, flagOf, optional, setting } from "./table.ts";

const rule: Kind<ProxyRule> = {
  name: "URL pattern",
  placeholder: "PATTERN",
  allowed: "a URL pattern such as files.example.com/models/ or *.example.com/*.tar.gz",
  parse: parseProxyRule,
};

const namedHost: Kind<HostPattern> = {
  name: "host",
  placeholder: "HOST",
  allowed: "a host such as files.example.com or *.example.com",
  parse(text) {
    const host = parseHostPattern(text);
    return host.ok && host.value.host === "*" ? err("does not name a host") : host;
  },
};

export const proxySettings = {
  proxyListen: setting(orOff(address), {
    default: "off",
    description:
      "Address of the HTTP proxy, such as `127.0.0.1:4003`. An address other than loopback also " +
      "needs `proxyClients`.",
  }),
  proxyRules: setting(listOf(rule), {
    default: "none",
    description:
      "URLs that the proxy downloads through the swarm. `*` matches any text, and a path that " +
      "ends with `/` matches everything below it. Other requests are forwarded.",
  }),
  proxyFilteredQueryParams: setting(listOf(line({ max: 200, allowed: "a parameter name" })), {
    default: "none",
    description:
      "Query parameters that do not change a proxied file. The signatures of common object " +
      "stores and CDNs need not be listed.",
  }),
  proxyClients: setting(networks, {
    default: "none",
    description: "Networks that may use the proxy, besides loopback. The proxy has no login.",
  }),
  proxyInterceptHosts: setting(listOf(namedHost), {
    default: "none",
    description:
      "Hosts whose HTTPS the proxy decrypts, so that rules apply. HTTPS to other hosts is tunnelled.",
  }),
  proxyCaCert: optional(file, {
    absent: "none",
    description:
      "PEM certificate of the CA that signs for intercepted hosts. Clients must trust it.",
  }),
  proxyCaKey: optional(file, {
    absent: "none",
    description: "PEM private key of that CA, RSA or ECDSA.",
  }),
} as const;

export type ProxyConfig = ConfigOf<typeof proxySettings>;

/** Returns one line for each problem. `origins` says where each given setting came from. */
export function checkProxyConfig(
  config: ProxyConfig,
  origins: ReadonlyMap<string, string>,
): string[] {
  const { proxyListen, proxyRules, proxyClients, proxyInterceptHosts } = config;
  const name = (key: string) => origins.get(key) ?? flagOf(key);
  if (proxyListen === null) {
    // An explicit `off` may override a file that configures the proxy.
    if (origins.has("proxyListen")) return [];
    const given = Object.entries(config).filter(([key, value]) => {
      return (
        key in proxySettings && value !== null && !(Array.isArray(value) && value.length === 0)
      );
    });
    return given.map(([key]) => `${name(key)} has no effect without --proxy-listen`);
  }
  const problems: string[] = [];
  if (!isLoopback(proxyListen.host) && proxyClients.length === 0) {
    problems.push(
      `${name("proxyListen")}: ${formatAddress(proxyListen)} would be an open proxy; use ` +
        "127.0.0.1, or list the networks that may use it with --proxy-clients",
    );
  }
  if (proxyClients.length > 0 && proxyRules.some(({ host }) => host === "*")) {
    problems.push(
      `${name("proxyRules")}: a rule for every host would let other machines read this node's ` +
        "local services; name the hosts, or remove --proxy-clients",
    );
  }
  const parts = [
    proxyInterceptHosts.length > 0,
    config.proxyCaCert !== null,
    config.proxyCaKey !== null,
  ];
  if (parts.includes(true) && parts.includes(false)) {
    problems.push(
      "intercepting HTTPS needs all of --proxy-intercept-hosts, --proxy-ca-cert and --proxy-ca-key",
    );
  }
  if (!parts.includes(true) && proxyRules.some(({ protocol }) => protocol === "https:")) {
    problems.push(
      `${name("proxyRules")}: an https rule has no effect, because HTTPS is tunnelled; list its ` +
        "host in --proxy-intercept-hosts",
    );
  }
  return problems;
}
