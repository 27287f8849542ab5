import { equal, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { createNodeClock } from "@sampan/env/node";
import { createHttpClient } from "@sampan/oci/remote";
import { makeKeyPair } from "../http/testing/certificate.ts";

const content = randomBytes(3_000_000);

for (const scheme of ["http", "https"]) {
  test(`${scheme}: a slow reader's chunks outlive the connection's read buffer`, async (t) => {
    const { certificate: cert, key } = makeKeyPair({ name: "localhost" });
    const server: http.Server =
      scheme === "http" ? http.createServer() : https.createServer({ cert, key });
    let connections = 0;
    server.on("connection", () => connections++);
    server.on("request", ({ url }, response) => {
      if (url === "/length") response.setHeader("content-length", content.length);
      if (url === "/close") {
        response.setHeader("connection", "close").removeHeader("transfer-encoding");
      }
      if (url === "/cut") {
        response.write("start", () => response.destroy());
        return;
      }
      response.write(content);
      response.end();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const options = { stallMs: 60_000, connectionsMax: 1, insecure: true, isBulk: true };
    const client = createHttpClient({ clock: createNodeClock() }, options);
    t.after(() => {
      client.close();
      server.close();
    });
    const { port } = server.address() as AddressInfo;
    for (const framing of ["length", "chunked", "close"]) {
      const url = new URL(`${scheme}://127.0.0.1:${port}/${framing}`);
      const response = await client.send({ method: "GET", url, headers: {}, repeatable: false });
      const chunks: Uint8Array[] = [];
      for await (const chunk of response.stream()) chunks.push(await setImmediate(chunk));
      ok(Buffer.concat(chunks).equals(content), framing);
      ok(
        chunks.some(({ length }) => length > 16 * 1024),
        "TLS records are joined",
      );
    }
    equal(connections, 1);
    // The bytes that arrive together with the end of the connection are not lost.
    const url = new URL(`${scheme}://127.0.0.1:${port}/cut`);
    const response = await client.send({ method: "GET", url, headers: {}, repeatable: false });
    equal(response.status, 200);
    await rejects(response.bytes(100), { code: "interrupted" });
  });
}
