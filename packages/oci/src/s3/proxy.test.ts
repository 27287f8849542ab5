// The S3 client behind a proxy on loopback. Only the proxy is contacted, so no name is resolved.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { PutObjectCommand } from "@aws-sdk/client-s3";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createClient } from "./client.ts";

test("S3 requests use HTTP_PROXY and HTTPS_PROXY", async (t) => {
  const seen: string[] = [];
  const proxy = createServer(async (request, response) => {
    const { length } = Buffer.concat(await request.toArray());
    const { host, "proxy-authorization": login, "user-agent": agent = "" } = request.headers;
    seen.push(`${request.url} ${host} ${login} ${/sampan\/\d/.test(agent)} ${length}`);
    response.end();
  }).on("connect", (request, socket) => {
    seen.push(`CONNECT ${request.url}`);
    socket.on("error", () => {}).end("HTTP/1.1 403 Forbidden\r\n\r\n");
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close().closeAllConnections());
  const address = `a:b@127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  process.env = { HTTP_PROXY: address, HTTPS_PROXY: address, AWS_EC2_METADATA_DISABLED: "true" };

  const put = (endpoint: string) => {
    const credentials = { accessKeyId: "AKIDEXAMPLE", secretAccessKey: "secret" };
    const client = createClient(
      createSimulatedWorld(1).env,
      { bucket: "blobs", region: "us-east-1", endpoint, pathStyle: true, credentials },
      { idleTimeoutMs: 60_000, pauses: { failureMs: 1, throttleMs: 1 } },
    );
    t.after(() => client.destroy());
    return client.send(
      new PutObjectCommand({ Bucket: "blobs", Key: "k", Body: Buffer.alloc(3 << 20) }),
    );
  };
  await put("http://s3.test:9000");
  await assert.rejects(put("https://s3.test"), /the proxy refused the connection \(403\)/);
  assert.deepEqual(
    [...new Set(seen)],
    [
      `http://s3.test:9000/blobs/k?x-id=PutObject s3.test:9000 Basic YTpi true ${3 << 20}`,
      "CONNECT s3.test:443",
    ],
  );
});
