// A stand-in for Ollama's own registry, from its users' reports (ollama/ollama#5021, #5298, #6470). It
// has no `/v2/`, serves manifests only by tag, as text and without a digest, and redirects blobs.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { errorBody } from "@sampan/oci/model";

export interface OllamaLibrary {
  readonly host: string;
  stop(): Promise<void>;
}

/** Serves the repository at `repositoryUrl`, which needs no token, under every name. */
export async function startOllamaLibrary(repositoryUrl: string): Promise<OllamaLibrary> {
  const server = createServer(async ({ url = "" }, response) => {
    const [, kind, reference = ""] = /^\/v2\/.+\/(manifests|blobs)\/([^/]+)$/.exec(url) ?? [];
    const location = `${repositoryUrl}/${kind}/${reference}`;
    if (kind === undefined) return void response.writeHead(404).end("404 page not found");
    if (kind === "blobs") return void response.writeHead(307, { location }).end();
    if (reference.includes(":")) return void response.writeHead(500).end();
    const found = await fetch(location);
    const body = Buffer.from(await found.arrayBuffer());
    if (!found.ok) return void response.writeHead(404).end(errorBody("manifest-unknown"));
    response.writeHead(200, { "content-type": "text/plain; charset=utf-8" }).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    async stop() {
      server.closeAllConnections();
      await once(server.close(), "close");
    },
  };
}
