// The Azure client behind a proxy on loopback. Only the proxy is contacted, so no name is resolved.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { AzureCredentials } from "../objects/azure-target.ts";
import { AzureObjects } from "./objects.ts";

test("requests for blobs and tokens use the proxy, and no token travels in plain text", async (t) => {
  const seen: string[] = [];
  const proxy = createServer((request, response) => {
    seen.push(`${request.method} ${request.url}`);
    response.writeHead(202, { "x-ms-request-id": "1" }).end();
  }).on("connect", (request, socket) => {
    seen.push(`CONNECT ${request.url}`);
    socket.on("error", () => {}).end("HTTP/1.1 403 Forbidden\r\n\r\n");
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close().closeAllConnections());
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  process.env = { HTTP_PROXY: address, HTTPS_PROXY: address };

  const remove = (endpoint: string, credentials: AzureCredentials) => {
    const target = { endpoint, account: "acct", container: "box", credentials };
    const objects = new AzureObjects(createSimulatedWorld(1).env, target, { attempts: 1 });
    t.after(() => objects.close());
    return objects.delete("k");
  };
  const key = { type: "key", key: "AAAA" } as const;
  const identity = {
    type: "workload-identity",
    tenantId: "tenant",
    clientId: "client",
    tokenFile: fileURLToPath(import.meta.url),
    authorityHost: "https://login.test",
  } as const;
  await remove("http://acct.blob.test", key);
  await assert.rejects(remove("https://acct.blob.test", key), /the proxy refused/);
  await assert.rejects(remove("https://acct.blob.test", identity), /the proxy refused/);
  await assert.rejects(remove("http://acct.blob.test", identity), /needs https/);
  const plain = { ...identity, authorityHost: "http://login.test" };
  await assert.rejects(remove("https://acct.blob.test", plain), /needs https/);
  assert.deepEqual(seen, [
    "DELETE http://acct.blob.test/box/k",
    "CONNECT acct.blob.test:443",
    "CONNECT login.test:443",
  ]);
});
