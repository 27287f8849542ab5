import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { variableThatNames } from "../agent/proxy-port.ts";
import { resolveAgentConfig } from "./agent-config.ts";

function problemsOf(settings: Readonly<Record<string, string>>): string {
  const entries = Object.entries(settings).map(
    ([where, text]) => [where, { text, where }] as const,
  );
  const resolved = resolveAgentConfig([{ given: new Map(entries), problems: [], warnings: [] }]);
  return resolved.ok ? "" : resolved.error.join("\n");
}

test("proxy settings that are unsafe or have no effect are refused", () => {
  const local = { proxyListen: "127.0.0.1:4003" };
  const shared = { proxyListen: ":4003", proxyClients: "10.0.0.0/8" };
  const cases = [
    [{}, /^$/],
    [{ ...local, proxyRules: "*/*.tar, a.example" }, /^$/],
    [{ ...shared, proxyRules: "a.example" }, /^$/],
    [{ proxyListen: "off", proxyRules: "a.example" }, /^$/],
    [{ proxyRules: "a.example" }, /no effect without --proxy-listen/],
    [{ proxyListen: ":4003", insecureListen: "true" }, /open proxy/],
    [{ ...shared, proxyRules: "*/*.tar" }, /name the hosts/],
    [{ ...local, proxyRules: "https://a.example" }, /HTTPS is tunnelled/],
    [{ ...local, proxyInterceptHosts: "a.example" }, /needs all of/],
    [{ ...local, proxyInterceptHosts: "*" }, /does not name a host/],
  ] as const;
  for (const [settings, expected] of cases) match(problemsOf(settings), expected);
});

test("a proxy variable that names the agent's own proxy is found", () => {
  const address = { host: "127.0.0.1", port: 4003 };
  equal(variableThatNames(address, { https_proxy: "localhost:4003" }), "https_proxy");
  equal(variableThatNames(address, { HTTP_PROXY: "http://proxy.example:4003" }), undefined);
});
