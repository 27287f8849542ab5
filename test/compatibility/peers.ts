// Stands in for every server that released registry data names: an OIDC provider,
// webhook targets, a scanner, a preheat instance and a remote registry. They share one loopback
// address, to which their stored credentials are sealed.

import { createServer, request as forward, type IncomingHttpHeaders } from "node:http";
import { text } from "node:stream/consumers";
import { mediaTypes } from "@sampan/oci/model";
import type { Sandbox } from "./sandbox.ts";

export interface PeerRequest {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Returns the responses by the start of the path. */
const responsesOf = (issuer: string): Readonly<Record<string, object>> => ({
  "/oidc/.well-known/": {
    issuer,
    authorization_endpoint: `${issuer}/auth`,
    token_endpoint: `${issuer}/token`,
    userinfo_endpoint: `${issuer}/userinfo`,
    jwks_uri: `${issuer}/keys`,
  },
  "/oidc/token": { access_token: "access", token_type: "Bearer", expires_in: 3600 },
  "/oidc/userinfo": {
    sub: "olga-1",
    name: "olga",
    email: "olga@example.com",
    groups: ["platform"],
  },
  "/hooks/": {},
  "/scanner/": {
    scanner: { name: "Example", vendor: "Example Inc.", version: "2.0" },
    capabilities: [
      {
        consumes_mime_types: [mediaTypes.ociManifest],
        produces_mime_types: ["application/vnd.security.vulnerability.report; version=1.1"],
      },
    ],
  },
  "/dragonfly/": { id: 7, state: "SUCCESS", result: {} },
});

/** Relays all other paths to the registry at `remote`. Returns the requests that it answers itself. */
export async function startPeers(
  sandbox: Sandbox,
  address: string,
  remote: string,
): Promise<readonly PeerRequest[]> {
  const responses = responsesOf(`http://${address}/oidc`);
  const requests: PeerRequest[] = [];
  const server = createServer(async (request, response) => {
    const { url: path = "", method, headers } = request;
    response.shouldKeepAlive = false;
    const known = Object.entries(responses).find(([start]) => path.startsWith(start));
    if (known === undefined) {
      const relayed = forward(remote + path, { method, headers, agent: false }, (reply) =>
        reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
      );
      request.pipe(relayed.on("error", () => response.destroy()));
      return;
    }
    requests.push({ path, headers, body: await text(request).catch(() => "") });
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(known[1]));
  });
  await sandbox.listen(server, address);
  return requests;
}
