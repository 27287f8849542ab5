// A server for the endpoints that Harbor checks before it saves them: a registry, a scanner, a
// preheat provider and a webhook's target.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Workspace } from "../client.ts";

export interface EndpointStub {
  readonly url: string;
  /** The requests so far, which show whether a credential has been carried over. */
  readonly requests: readonly { readonly path: string; readonly authorization: string }[];
}

const scannerMetadata = {
  scanner: { name: "Stub", vendor: "Example", version: "1.0" },
  capabilities: [
    {
      type: "vulnerability",
      consumes_mime_types: ["application/vnd.docker.distribution.manifest.v2+json"],
      produces_mime_types: ["application/vnd.security.vulnerability.report; version=1.1"],
    },
  ],
};

export async function startEndpointStub(workspace: Workspace): Promise<EndpointStub> {
  const requests: EndpointStub["requests"][number][] = [];
  const server = createServer((request, response) => {
    const path = request.url ?? "";
    const { authorization = "" } = request.headers;
    requests.push({ path, authorization });
    request.resume();
    if (path.startsWith("/v2/") && authorization === "") {
      response.writeHead(401, { "www-authenticate": 'Basic realm="stub"' }).end();
      return;
    }
    response.writeHead(/^\/v2\/.+\//.test(path) ? 404 : 200, {
      "content-type": "application/json",
    });
    response.end(JSON.stringify(path.endsWith("/metadata") ? scannerMetadata : {}));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  workspace.atEnd(async () => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests };
}
