// No released route or metric disappears. The routes are those that running servers respond to.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { formatAddress } from "@sampan/server/config";
import { dump } from "js-yaml";
import { root } from "../harness/root.ts";
import { type OpenApiDocument, openApiNames } from "./openapi-names.ts";
import {
  assertNoneDisappeared,
  compatibilityDirectory,
  isRewriting,
  releasedList,
} from "./released-names.ts";
import {
  createQuietEnv,
  createSandbox,
  kvRole,
  registryRole,
  startAgent,
  startSupernode,
} from "./sandbox.ts";

// These routers publish no list of their paths, so the test tries the following ones.
const distributionPaths = [
  "/v2/",
  "/v2/_catalog",
  "/v2/library/app/_sampan/bases/DIGEST",
  "/v2/library/app/_sampan/deltas/DIGEST",
  "/v2/library/app/_sampan/pieces/DIGEST",
  "/v2/library/app/_sampan/probe/DIGEST",
  "/v2/library/app/blobs/DIGEST",
  "/v2/library/app/blobs/uploads/",
  "/v2/library/app/blobs/uploads/ID",
  "/v2/library/app/manifests/TAG",
  "/v2/library/app/referrers/DIGEST",
  "/v2/library/app/tags/list",
];
const pagePaths = [
  "/",
  "/config",
  "/debug",
  "/healthz",
  "/metrics",
  "/nodes",
  "/readyz",
  "/status",
  "/swarms",
];
const pdPaths = [
  "admin/unsafe/remove-failed-stores/show",
  "cluster",
  "cluster/status",
  "config",
  "config/cluster-version",
  "config/placement-rule",
  "config/placement-rule/pd",
  "config/region-label/rules",
  "config/replicate",
  "config/rule/pd/default",
  "config/rule_groups",
  "config/rules",
  "config/rules/group/pd",
  "config/rules/key/00",
  "config/rules/region/2",
  "config/rules/status",
  "config/schedule",
  "features",
  "gc/safepoint",
  "gc/status",
  "health",
  "hotspot/regions/read",
  "hotspot/regions/write",
  "hotspot/stores",
  "labels",
  "labels/stores",
  "leader",
  "members",
  "min-resolved-ts",
  "min-resolved-ts/1",
  "operators",
  "operators/records",
  "ping",
  "recovery",
  "region/id/2",
  "region/key/a",
  "regions",
  "regions/check/miss-peer",
  "regions/confver",
  "regions/key",
  "regions/keys",
  "regions/readflow",
  "regions/readquery",
  "regions/size",
  "regions/store/1",
  "regions/version",
  "regions/writeflow",
  "regions/writequery",
  "schedulers",
  "sites",
  "stats/region",
  "status",
  "store/1",
  "stores",
  "stores/limit",
  "version",
].map((page) => `/pd/api/v1/${page}`);
/** They name nothing that exists, lack their input or find no garbage, so they change nothing. */
const pdRequests = [
  "DELETE /pd/api/v1/config/placement-rule/GROUP",
  "DELETE /pd/api/v1/config/region-label/rule/ID",
  "DELETE /pd/api/v1/config/rule/GROUP/ID",
  "DELETE /pd/api/v1/config/rule_group/ID",
  "DELETE /pd/api/v1/gc/safepoint/SERVICE",
  "DELETE /pd/api/v1/operators/99",
  "DELETE /pd/api/v1/schedulers/evict-leader-scheduler-99",
  "DELETE /pd/api/v1/store/99",
  "DELETE /pd/api/v1/store/99/label",
  "GET /pd/api/v1/config/region-label/rule/ID",
  "GET /pd/api/v1/config/region-label/rules/ids",
  "GET /pd/api/v1/config/rule_group/ID",
  "GET /pd/api/v1/operators/99",
  "GET /pd/api/v1/regions/replicated",
  "GET /pd/api/v1/stores/check",
  "GET /pd/api/v2/keyspaces",
  "GET /pd/api/v2/keyspaces/NAME",
  "GET /pd/api/v2/keyspaces/id/99",
  "PATCH /pd/api/v1/config/region-label/rules",
  "POST /pd/api/v1/admin/reset-ts",
  "POST /pd/api/v1/admin/unsafe/remove-failed-stores",
  "POST /pd/api/v1/config",
  "POST /pd/api/v1/config/placement-rule",
  "POST /pd/api/v1/config/placement-rule/GROUP",
  "POST /pd/api/v1/config/region-label/rule",
  "POST /pd/api/v1/config/rule",
  "POST /pd/api/v1/config/rule_group",
  "POST /pd/api/v1/config/rules",
  "POST /pd/api/v1/config/rules/batch",
  "POST /pd/api/v1/config/schedule",
  "POST /pd/api/v1/gc/run",
  "POST /pd/api/v1/operators",
  "POST /pd/api/v1/schedulers",
  "POST /pd/api/v1/schedulers/NAME",
  "POST /pd/api/v1/store/99/label",
  "POST /pd/api/v1/store/99/limit",
  "POST /pd/api/v1/store/99/state?state=Up",
  "POST /pd/api/v1/store/99/weight",
  "POST /pd/api/v1/stores/limit",
  "POST /pd/api/v2/keyspaces",
];

async function send(url: string, init: RequestInit = {}) {
  const response = await fetch(url, init);
  return { status: response.status, headers: response.headers, text: await response.text() };
}

/** The response to an unsupported method lists the supported ones. */
async function distributionRoutes(origin: string): Promise<string[]> {
  const routes: string[] = [];
  for (const path of distributionPaths) {
    const { headers } = await send(origin + path, { method: "PROPFIND" });
    const methods = headers.get("allow")?.split(", ") ?? [];
    routes.push(...methods.map((method) => `registry ${method} ${path}`));
  }
  return routes;
}

async function pageRoutes(port: string, origin: string, paths: string[]): Promise<string[]> {
  const routes: string[] = [];
  for (const path of paths) {
    if ((await send(origin + path)).status === 200) routes.push(`${port} GET ${path}`);
  }
  return routes;
}

/** A route exists if its response differs from that to an unknown path. */
async function pdRoutes(origin: string): Promise<string[]> {
  const routes: string[] = [];
  for (const request of pdRequests) {
    const [method = "", path] = request.split(" ");
    const unknown = await send(`${origin}/pd/api/v1/unknown`, { method });
    const { status, text } = await send(origin + path, { method });
    if (status !== 405 && text !== unknown.text) routes.push(`pd ${request}`);
  }
  return routes;
}

/**
 * The reference page also has the labels, and the metrics that need a setting or a first use.
 * test/monitoring checks that it equals what the code declares.
 */
async function declaredMetrics(): Promise<string[]> {
  const page = await readFile(join(root, "docs", "reference", "metrics.md"), "utf8");
  const rows = [...page.matchAll(/^\| `(\w+)` \| (\w+) \|([^|]*)\|/gm)];
  return rows.flatMap(([, name, type, labels]) => [
    `declared ${name} ${type}`,
    ...(labels?.match(/\w+/g) ?? []).map((label) => `declared ${name} label ${label}`),
  ]);
}

test("the HTTP interfaces of the release still exist", async (context) => {
  const sandbox = await createSandbox(context);
  const data = (name: string) => join(sandbox.directory, name);
  const registry = await sandbox.start(registryRole(createQuietEnv(), data("registry"), {}));
  const kv = await sandbox.start(kvRole(data("kv"), {}));
  assert.ok(registry.adminListen !== null);
  const origin = `http://${formatAddress(registry.listen)}`;
  const adminPorts = Object.entries({
    "registry-admin": `http://${formatAddress(registry.adminListen)}`,
    "agent-admin": await startAgent(sandbox, registry),
    "supernode-admin": await startSupernode(sandbox),
    "kv-status": kv.status,
  });
  const openApi: OpenApiDocument = JSON.parse((await send(`${origin}/api/v2.0/openapi.json`)).text);

  await context.test("no released route disappears", async () => {
    const routes = [
      ...(await distributionRoutes(origin)),
      ...(await pageRoutes("registry", origin, pagePaths)),
      ...(await pageRoutes("kv-store", `http://${kv.store}`, pagePaths)),
      ...(await pageRoutes("pd", `http://${kv.pd}`, pdPaths)),
      ...(await pdRoutes(`http://${kv.pd}`)),
    ];
    for (const [port, url] of adminPorts) routes.push(...(await pageRoutes(port, url, pagePaths)));
    await assertNoneDisappeared(releasedList("routes"), routes);
  });

  await context.test("no released operation, parameter or field of the API disappears", () =>
    assertNoneDisappeared(releasedList("management-api"), openApiNames(openApi)),
  );

  await context.test("no released metric disappears", async () => {
    const metrics = await declaredMetrics();
    for (const [port, url] of adminPorts) {
      const { text } = await send(`${url}/metrics`);
      const declarations = text.matchAll(/^# TYPE (sampan_\w+ \w+)$/gm);
      metrics.push(...Array.from(declarations, ([, nameAndType]) => `${port} ${nameAndType}`));
    }
    await assertNoneDisappeared(releasedList("metrics"), metrics);
  });

  await context.test("the OpenAPI document equals its golden file", async () => {
    const file = join(compatibilityDirectory, "openapi.yaml");
    const text = dump(openApi, {
      sortKeys: true,
      lineWidth: -1,
      quoteStyle: "double",
      noRefs: true,
    });
    if (isRewriting) await writeFile(file, text);
    assert.ok(
      (await readFile(file, "utf8")) === text,
      "the API has changed; run npm test -- --rewrite compatibility/routes and read the diff",
    );
  });
});
