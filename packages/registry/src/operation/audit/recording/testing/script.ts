// Reads testdata/requests.txt, whose requests create, change and delete every kind of record. For tests.

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { apiBase } from "../../../../base/schema/index.ts";

/** With this response, the peer passes for a registry, a scanner and a preheat provider. */
const peerResponse = JSON.stringify({
  scanner: { name: "a", vendor: "a", version: "1" },
  capabilities: [
    {
      consumes_mime_types: ["application/vnd.docker.distribution.manifest.v2+json"],
      produces_mime_types: ["application/vnd.security.vulnerability.report; version=1.1"],
    },
  ],
});

/** Returns a function for each request. It takes the last part of the latest Location header. */
export async function readScript(t: TestContext) {
  const peer = createServer((_, response) => {
    response.setHeader("Docker-Distribution-API-Version", "registry/2.0").end(peerResponse);
  });
  await once(peer.listen(0, "127.0.0.1"), "listening");
  t.after(() => peer.close().closeAllConnections());
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const file = new URL(
    "../../../../../src/operation/audit/recording/testdata/requests.txt",
    import.meta.url,
  );
  const script = readFileSync(file, "utf8")
    .replaceAll("{peer}", `http://127.0.0.1:${(peer.address() as AddressInfo).port}`)
    .replaceAll("{key}", JSON.stringify(publicKey.export({ type: "spki", format: "pem" })));

  const lines = script.split("\n").filter((each) => /^\w/.test(each));
  return lines.map((line) => (id: string) => {
    const [, method = "", target = "", body = null, expected = ""] =
      /^(\w+) (\S+)(?: (.+))? => (.+)$/.exec(line.replaceAll("{id}", id)) ?? [];
    return { method, path: target.startsWith("/v2/") ? target : apiBase + target, body, expected };
  });
}
