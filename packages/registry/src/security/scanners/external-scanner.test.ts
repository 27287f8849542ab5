// Scans by an external scanner on a whole registry: the adapter pulls the image over HTTP.

import assert from "node:assert/strict";
import { once, setMaxListeners } from "node:events";
import type { AddressInfo } from "node:net";
import test, { type TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { mediaTypes } from "@sampan/oci/model";
import { buildImage, content } from "@sampan/oci/testing";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { type ApiReport, type ApiScanSummary, reportMediaTypes } from "../../base/schema/index.ts";
import { createHttpServer, initialise } from "../../index.ts";
import { createRegistry } from "../../registry.ts";
import { reportBytesMax } from "./adapter-client.ts";
import { adapterMetadata, notReady, startAdapter } from "./testing/adapter-server.ts";

const password = "correct-horse-1";
const admin = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;
const artifact = "/api/v2.0/projects/team/repositories/app/artifacts/v1";
const layer = content(
  mediaTypes.ociLayer,
  Buffer.from("VULN CVE-1 Critical a\nVULN CVE-2 Low b\n"),
);
const image = buildImage([{ ...layer, diffId: layer.digest }]);

/** The private project `team` has one image, blocks critical ones, and uses the adapter. */
async function setUp(t: TestContext) {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const store = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
  assert.ok((await initialise(env, store, { adminPassword: password })).ok);
  const registry = createRegistry(
    env,
    { store, blobs: createMemoryBlobs(env) },
    {
      version: "1.2.3",
      externalUrl: null,
      auth: "password",
      uploadExpiryMs: 60_000,
      graceMs: 60_000,
      instance: "test",
      hashWorkers: 0,
    },
  );
  await registry.ready();
  const server = createHttpServer(env, registry, { stallMs: 30_000, trustedProxies: [] });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const running = registry.run(stop.signal);
  t.after(async () => {
    server.closeAllConnections();
    server.close();
    stop.abort();
    await running;
    await registry.close();
    await store.close();
  });
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  /** Sends `METHOD /path` and asserts the status. A Uint8Array is a blob or an image manifest. */
  async function call(what: string, status: number, body?: object, authorization = admin) {
    const [method = "", path = ""] = what.split(" ");
    const isBytes = body instanceof Uint8Array;
    const type = isBytes ? mediaTypes.ociManifest : "application/json";
    const response = await fetch(origin + path, {
      method,
      headers: { authorization, ...(body === undefined ? {} : { "content-type": type }) },
      body: isBytes ? body : (JSON.stringify(body) ?? null),
    });
    const text = await response.text();
    assert.equal(response.status, status, `${what}: ${text}`);
    return { text, location: response.headers.get("location") ?? "" };
  }

  async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
    while (!(await isDone())) await env.clock.sleep(25, t.signal);
  }

  /** Waits for the scan to end. */
  async function outcome(): Promise<Partial<ApiScanSummary>> {
    let summary: Partial<ApiScanSummary> = {};
    await until(async () => {
      const { text } = await call(`GET ${artifact}?with_scan_overview=true`, 200);
      summary = JSON.parse(text).scan_overview?.[reportMediaTypes[0]] ?? {};
      return !["Pending", "Running"].includes(summary.scan_status ?? "Pending");
    });
    return summary;
  }

  async function scan(): Promise<Partial<ApiScanSummary>> {
    await call(`POST ${artifact}/scan`, 202, {});
    return outcome();
  }

  const adapter = await startAdapter(t);
  const metadata = { prevent_vul: "true", severity: "critical" };
  await call("POST /api/v2.0/projects", 201, { project_name: "team", metadata });
  const settings = {
    name: "example",
    url: adapter.url,
    auth: "Bearer",
    access_credential: "hunter2",
  };
  const { location: scanner } = await call("POST /api/v2.0/scanners", 201, settings);
  await call("PUT /api/v2.0/projects/team/scanner", 200, { uuid: scanner.split("/").at(-1) });
  for (const { digest, bytes } of [image.config, layer]) {
    await call(`POST /v2/team/app/blobs/uploads/?digest=${digest}`, 201, bytes);
  }
  await call("PUT /v2/team/app/manifests/v1", 201, image.manifest.bytes);
  return { adapter, call, until, outcome, scan, scanner, settings };
}

test("a project scans with its external scanner", { timeout: 120_000 }, async (t) => {
  const { adapter, call, until, outcome, scan, scanner, settings } = await setUp(t);
  const pull = "GET /v2/team/app/manifests/v1";

  await t.test("the adapter pulls past the gate, and its report drives the gate", async () => {
    await call(pull, 412);
    const { scan_status, error, summary, scanner: used } = await scan();
    assert.equal(scan_status, "Success", error);
    assert.deepEqual(summary, { total: 2, fixable: 2, summary: { Critical: 1, Low: 1 } });
    assert.deepEqual(used, adapterMetadata.scanner);
    const { text } = await call(`GET ${artifact}/additions/vulnerabilities`, 200);
    const report: ApiReport = JSON.parse(text)[reportMediaTypes[0]];
    const found = report.vulnerabilities.map((item) => `${item.id} ${item.package}`);
    assert.deepEqual(found, ["CVE-1 a", "CVE-2 b"]);
    await call(pull, 412);
    const allowlist = { items: [{ cve_id: "CVE-1" }] };
    await call("PUT /api/v2.0/system/CVEAllowlist", 200, allowlist);
    await call(pull, 200);
    assert.ok(adapter.requests.every(({ headers }) => headers.authorization === "Bearer hunter2"));
    assert.ok(adapter.requests.every(({ path }) => path.startsWith("/api/v1/")));
  });

  await t.test("the pull credential can neither push nor read another repository", async () => {
    const authorization = adapter.scans[0]?.registry.authorization ?? "";
    assert.match(authorization, /^Basic /);
    await call("GET /v2/team/app/tags/list", 200, undefined, authorization);
    await call("GET /v2/team/other/tags/list", 403, undefined, authorization);
    await call("PUT /v2/team/app/manifests/v2", 403, image.manifest.bytes, authorization);
  });

  await t.test("an adapter can ask for a bearer token, and a 503 is retried", async () => {
    const properties = { "harbor.scanner-adapter/registry-authorization-type": "Bearer" };
    const polls = [{ status: 503 }, notReady];
    adapter.override = (operation) => {
      if (operation === "metadata")
        return { status: 200, body: { ...adapterMetadata, properties } };
      return operation === "report" ? (polls.shift() ?? null) : null;
    };
    assert.equal((await scan()).scan_status, "Success");
    assert.match(adapter.scans.at(-1)?.registry.authorization ?? "", /^Bearer /);
  });

  await t.test(
    "a failure is reported without credentials, and the last report remains",
    async () => {
      const quoting = () => `bad ${adapter.scans.at(-1)?.registry.authorization} hunter2`;
      const failures = [
        [
          "scan",
          () => ({ status: 422, body: { error: { message: quoting() } } }),
          /422 to the scan request: bad Basic \*\*\* \*\*\*$/,
        ],
        ["scan", () => ({ status: 202, body: {} }), /has no valid id/],
        [
          "report",
          () => ({ status: 500, body: { error: { message: "no\nspace" } } }),
          /^scanner example failed: .* 500 .*: no space$/,
        ],
        ["report", () => ({ status: 200, body: {} }), /not a vulnerability report/],
        ["report", () => ({ status: 200, body: " ".repeat(reportBytesMax + 1) }), /larger than/],
      ] as const;
      for (const [failing, answer, reason] of failures) {
        adapter.override = (operation) => (operation === failing ? answer() : null);
        const { scan_status, error = "", summary } = await scan();
        assert.deepEqual([scan_status, summary?.total], ["Error", 2]);
        assert.match(error, reason);
      }
    },
  );

  await t.test("a scan that is waiting for its report can be stopped", async () => {
    const waiting = { status: 302, headers: { "Refresh-After": "60" } };
    adapter.override = (operation) => (operation === "report" ? waiting : null);
    adapter.requests.length = 0;
    await call(`POST ${artifact}/scan`, 202, {});
    await until(() => adapter.requests.some(({ path }) => path.endsWith("/report")));
    await call(`POST ${artifact}/scan/stop`, 202, { scan_type: "vulnerability" });
    assert.equal((await outcome()).scan_status, "Stopped");
    assert.equal(adapter.requests.length, 3);
  });

  await t.test("a disabled scanner refuses scans", async () => {
    await call(`PUT ${scanner}`, 200, { ...settings, disabled: true });
    const { text } = await call(`POST ${artifact}/scan`, 412, {});
    assert.match(text, /scanner example is disabled/);
  });
});
