import { deepEqual, fail } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createAskAgent } from "./agent-requests.ts";
import { createUseReports, type ReportDeps, reportIntervalMs } from "./use-reports.ts";

test("the layers of running pods are reported under their own names at intervals", async (context) => {
  const seen: string[] = [];
  const agent = createServer(({ headers, method, url }, response) => {
    const isAllowed = headers.authorization === `Basic ${btoa("ci:secret")}`;
    if (isAllowed) seen.push(`${method} ${url}`);
    response.writeHead(isAllowed ? 200 : 401).end();
  });
  await once(agent.listen(0, "127.0.0.1"), "listening");
  context.after(() => agent.close());
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const common = { pod: { namespace: "n", name: "p" }, isSandbox: false };
  const containers = [
    { ...common, id: "a", image: "r.test/team/app:1", state: "running" },
    { ...common, id: "b", image: "r.test/team/old:1", state: "stopped" },
    { ...common, id: "c", image: "other.test/app:1", state: "running" },
  ] as const;
  const deps: ReportDeps = {
    log: { info() {}, warn: (message) => fail(message) },
    askAgent: createAskAgent(env, (registry) =>
      registry === "r.test" ? `127.0.0.1:${(agent.address() as AddressInfo).port}` : null,
    ),
    loginsOf: async () => ["stale", "secret"].map((password) => ({ username: "ci", password })),
    node: {
      containers: async () => [...containers],
      snapshots: async () => [
        { name: "base", parent: "", source: "r.test/team/old:1", digest: "sha256:1" },
        ...containers.map(({ id }) => ({ name: `k8s.io/1/${id}`, parent: "base", source: null })),
      ],
    },
  };
  let nowMs = 0;
  const report = createUseReports({
    clock: { ...env.clock, monotonic: () => nowMs, timer: (...given) => env.clock.timer(...given) },
  });
  const request = "HEAD /v2/team/app/blobs/sha256:1?ns=r.test";
  for (const expected of [[request], [], [request]]) {
    await report(deps);
    deepEqual(seen.splice(0), expected);
    nowMs += 0.6 * reportIntervalMs;
  }
});
