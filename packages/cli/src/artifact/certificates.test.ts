// The commands against a registry that requires a client certificate.

import { equal, match, rejects } from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { makeKeyPair } from "@sampan/server/http/testing/certificate";
import { createTestTerminal } from "../testing/terminal.ts";
import { copy } from "./copy.ts";

test("copy reads the CA and the client certificate from --src-cert-dir", async (t) => {
  const registry = makeKeyPair({ name: "registry.test" });
  const client = makeKeyPair({ name: "client" });
  const tls = { cert: registry.certificate, key: registry.key, ca: client.certificate };
  let userAgent = "";
  const server = createServer({ ...tls, requestCert: true }, (request, response) => {
    userAgent = request.headers["user-agent"] ?? "";
    response.writeHead(404).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const directory = await mkdtemp(join(tmpdir(), "sampan-cert-dir-"));
  t.after(() => rm(directory, { recursive: true }));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const run = () =>
    copy(
      createTestTerminal(),
      { source: `${host}/a:1`, target: `${host}/b:1` },
      { jobs: 1, quiet: true, srcCertDir: directory, dstCertDir: directory },
    );

  await rejects(run(), { exitCode: 2, message: /^--src-cert-dir: .* has no \*\.crt/ });
  await writeFile(join(directory, "ca.crt"), registry.certificate);
  await writeFile(join(directory, "client.key"), client.key);
  await rejects(run(), { exitCode: 2, message: /client\.key needs client\.cert$/ });
  equal(userAgent, "");
  await writeFile(join(directory, "client.cert"), client.certificate);
  await rejects(run(), /returned 404/);
  match(userAgent, /^sampan\/\d\S+ \(cli\)$/);
});
