// One server that acts as a registry, a scanner, a preheat provider and a webhook's target.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Workspace } from "../../client.ts";

const reportType = "application/vnd.security.vulnerability.report; version=1.1";
const scanner = { name: "Stub", vendor: "Example", version: "1" };
const capability = {
  type: "vulnerability",
  consumes_mime_types: [
    "application/vnd.oci.image.manifest.v1+json",
    "application/vnd.docker.distribution.manifest.v2+json",
  ],
  produces_mime_types: [reportType],
};
const finding = {
  id: "CVE-2024-0001",
  package: "openssl",
  version: "1",
  fix_version: "2",
  severity: "High",
  description: "A fault.",
  links: ["https://example.com/1"],
};

const responses: Readonly<Record<string, object>> = {
  "/api/v1/metadata": { scanner, capabilities: [capability], properties: { key: "value" } },
  "/api/v1/scan": { id: "1" },
  "/api/v1/scan/1/report": {
    generated_at: "2026-01-01T00:00:00Z",
    scanner,
    severity: "High",
    vulnerabilities: [finding],
  },
};

/** Returns the URL. Any other path gets the reply of a preheat job that has finished. */
export async function startStub(workspace: Workspace): Promise<string> {
  const server = createServer(({ url = "" }, response) => {
    const headers = { "content-type": "application/json", connection: "close" };
    response.writeHead(url === "/api/v1/scan" ? 202 : 200, headers);
    response.end(JSON.stringify(responses[url.split("?")[0] ?? ""] ?? { id: 1, state: "SUCCESS" }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  workspace.atEnd(async () => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
