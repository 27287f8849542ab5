// A scanner adapter for tests, written from Harbor's pluggable scanner specification. It pulls the
// image with the credential that it is given, and reads its findings from the layers: each line of
// the form `VULN id severity package` is one.

import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { mediaTypes } from "@sampan/oci/model";
import { reportMediaTypes } from "../../../base/schema/index.ts";
import type { AdapterScanRequest } from "../adapter-client.ts";

export interface AdapterAnswer {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** A string is sent as it is. */
  readonly body?: unknown;
}

export interface TestAdapter {
  readonly url: string;
  readonly requests: { readonly path: string; readonly headers: IncomingHttpHeaders }[];
  readonly scans: AdapterScanRequest[];
  /** Returns a response in place of the correct one, or null. */
  override: (operation: "metadata" | "scan" | "report") => AdapterAnswer | null;
}

export const adapterMetadata = {
  scanner: { name: "Example", vendor: "Example Inc.", version: "2.0" },
  capabilities: [
    {
      consumes_mime_types: [mediaTypes.ociManifest, mediaTypes.dockerManifest],
      produces_mime_types: [reportMediaTypes[1]],
    },
  ],
};

export const notReady: AdapterAnswer = {
  status: 302,
  headers: { "Refresh-After": "0", Location: "/elsewhere" },
};

export async function startAdapter(t: { after(cleanUp: () => void): void }): Promise<TestAdapter> {
  const reports = new Map<string, AdapterAnswer>();
  const server = createServer(async (request, response) => {
    const { url: path = "", headers } = request;
    const body = Buffer.concat(await request.toArray()).toString();
    adapter.requests.push({ path, headers });
    const answer = answerTo(path, headers, body);
    const text = typeof answer.body === "string" ? answer.body : JSON.stringify(answer.body);
    response.writeHead(answer.status, answer.headers).end(text);
  });

  function answerTo(path: string, headers: IncomingHttpHeaders, body: string): AdapterAnswer {
    if (path === "/api/v1/metadata") {
      return adapter.override("metadata") ?? { status: 200, body: adapterMetadata };
    }
    if (path === "/api/v1/scan") {
      if (!headers["content-type"]?.includes("adapter.scan.request+json")) return { status: 415 };
      const id = `scan-${adapter.scans.push(JSON.parse(body))}`;
      const override = adapter.override("scan");
      if (override !== null) return override;
      reports.set(id, notReady);
      void scan(JSON.parse(body)).then(
        (report) => reports.set(id, { status: 200, body: report }),
        (error: Error) =>
          reports.set(id, { status: 500, body: { error: { message: error.message } } }),
      );
      return { status: 202, body: { id } };
    }
    const report = reports.get(/^\/api\/v1\/scan\/([^/]+)\/report$/.exec(path)?.[1] ?? "");
    if (report === undefined) return { status: 404 };
    if (headers.accept !== reportMediaTypes[1]) return { status: 501 };
    return adapter.override("report") ?? report;
  }

  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const adapter: TestAdapter = { url, requests: [], scans: [], override: () => null };
  return adapter;
}

async function scan({ registry, artifact }: AdapterScanRequest): Promise<object> {
  const get = async (url: string, authorization: string) => {
    const response = await fetch(url, { headers: { authorization, accept: artifact.mime_type } });
    if (!response.ok) throw new Error(`GET ${url} returned ${response.status}`);
    return response.text();
  };
  // Like a registry client, it exchanges Basic credentials for a token.
  let { authorization } = registry;
  if (authorization.startsWith("Basic ")) {
    const scope = `service=harbor-registry&scope=repository:${artifact.repository}:pull`;
    const { token } = JSON.parse(
      await get(`${registry.url}/service/token?${scope}`, authorization),
    );
    authorization = `Bearer ${token}`;
  }
  const base = `${registry.url}/v2/${artifact.repository}`;
  const manifest = JSON.parse(await get(`${base}/manifests/${artifact.digest}`, authorization));
  const vulnerabilities: object[] = [];
  for (const { digest } of manifest.layers) {
    const text = await get(`${base}/blobs/${digest}`, authorization);
    for (const [, id, severity, name] of text.matchAll(/^VULN (\S+) (\S+) (\S+)$/gm)) {
      vulnerabilities.push({ id, severity, package: name, version: "1.0", fix_version: "1.1" });
    }
  }
  return { artifact, scanner: adapterMetadata.scanner, vulnerabilities };
}
