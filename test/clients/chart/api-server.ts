// Serves fixed objects as a Kubernetes API server does, for the chart's `lookup` calls.

import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

/** The fields of each object, by its resource and name: `statefulsets/sampan-pd`. */
export type ClusterObjects = Readonly<Record<string, object>>;

const kinds = ["Secret", "PersistentVolumeClaim", "StatefulSet", "Deployment"];
const resources = kinds.map((kind) => ({ kind, name: `${kind.toLowerCase()}s`, namespaced: true }));

/** Writes a kubeconfig for the server to `kubeconfig`, and stops the server when `use` ends. */
export async function withApiServer(
  { objects, kubeconfig }: { readonly objects: ClusterObjects; readonly kubeconfig: string },
  use: () => Promise<unknown>,
): Promise<void> {
  const server = createServer(({ url = "" }, response) => {
    const [, apiVersion, key] =
      /^\/apis?\/(v1|apps\/v1)(?:\/namespaces\/[^/]+\/([^?]+))?/.exec(url) ?? [];
    const kind = resources.find(({ name }) => key?.startsWith(`${name}/`))?.kind;
    const found = key === undefined ? { groupVersion: apiVersion, resources } : objects[key];
    response.writeHead(found === undefined ? 404 : 200, { "content-type": "application/json" });
    response.end(found === undefined ? "" : JSON.stringify({ apiVersion, kind, ...found }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const { port } = server.address() as AddressInfo;
    const config = {
      clusters: [{ name: "test", cluster: { server: `http://127.0.0.1:${port}` } }],
      contexts: [{ name: "test", context: { cluster: "test" } }],
      "current-context": "test",
    };
    await writeFile(kubeconfig, JSON.stringify(config), { mode: 0o600 });
    await use();
  } finally {
    server.closeAllConnections();
    server.close();
  }
}
