import { deepEqual } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { repository, tag } from "../../base/meta/testing/meta-world.ts";
import { openClient } from "../../remote/registries/client.ts";

test("only replication asks a Harbor or a Sampan not to count its reads as pulls", async () => {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const uncounted: boolean[][] = [];
  await using server = createServer((request, response) => {
    const { "user-agent": userAgent, "sampan-uncounted": marker } = request.headers;
    uncounted.push([userAgent === "harbor-registry-client", marker !== undefined]);
    response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const target = { url, insecure: false, caCertificate: "", credentials: null };
  const limits = { stallMs: 60_000, connectionsMax: 1, retriesMax: 0 };
  for (const isReplication of [true, false]) {
    const client = openClient(env, { ...target, type: "harbor" }, { ...limits, isReplication });
    await client.repository(repository("team/app")).getManifest({ type: "tag", tag: tag("v1") });
    client.close();
  }
  deepEqual(uncounted, [
    [true, true],
    [false, false],
  ]);
});
