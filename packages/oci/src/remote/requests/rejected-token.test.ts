import { deepEqual } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import test from "node:test";
import { ok } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { createAuthorization, createHttpClient } from "../index.ts";

test("a Basic challenge to a rejected token, as Harbor sends, does not end the use of tokens", async (t) => {
  let issued = 0;
  const server = createServer((_, response) => response.end(`{"token":"t${++issued}"}`));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const registry = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const http = createHttpClient(env, { stallMs: 30_000, connectionsMax: 1 });
  const scope = "repository:a/b:pull";
  for (const credentials of [null, { username: "u", password: "p" }]) {
    issued = 0;
    const authorization = createAuthorization(env, { http, credentials, registry });
    const challenge = (wwwAuthenticate: string, sent: string | null) =>
      authorization.challenged({ wwwAuthenticate, scope, sent, signal: undefined });
    deepEqual(await challenge(`Bearer realm="${registry}"`, null), ok("Bearer t1"));
    const retry = await challenge('Basic realm="harbor"', "Bearer t1");
    deepEqual(retry, ok(credentials === null ? "Bearer t2" : "Basic dTpw"));
    deepEqual(await authorization.header(scope), ok("Bearer t2"));
  }
});
