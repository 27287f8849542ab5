import { deepEqual, equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import test, { type TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { type RepositoryName, type Tag, uncountedHeader } from "@sampan/oci/model";
import { send } from "../api.ts";
import { connectHarbor, connectSampan } from "./connections.ts";

/** Like Harbor, the server answers an unknown session as an anonymous one, with a new cookie. */
async function start(t: TestContext) {
  const state = { session: "", logins: 0, outage: 0, isCopy: false };
  const server = createServer(({ method, url, headers }, response) => {
    state.isCopy = uncountedHeader in headers;
    if (url === "/c/login") {
      if (method === "POST") state.session = `sid=${++state.logins}`;
      response
        .writeHead(200, { "x-harbor-csrf-token": "token", "set-cookie": state.session })
        .end();
    } else if (state.outage-- > 0) response.writeHead(502).end();
    else if (headers.authorization) response.end('"password"');
    else if (headers.cookie === state.session) response.end('"session"');
    else
      response.writeHead(200, { "set-cookie": ["other=1; Path=/", "sid=new"] }).end('"anonymous"');
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = { ...env.clock, sleep: async () => {} };
  const { api } = connectHarbor(
    { ...env, clock },
    { url, credentials: { username: "admin", password: "secret" } },
  );
  return { env, url, state, api, read: () => send(api, "GET /projects") };
}

test("requests share one login, and a lost session never yields an anonymous reply", async (t) => {
  const { state, read } = await start(t);
  deepEqual(await Promise.all([read(), read()]), ["session", "session"]);
  state.session = "";
  deepEqual([await read(), await read(), state.logins], ["password", "session", 2]);
});

test("a short outage is outlasted, and a long one is an error", async (t) => {
  const { state, read } = await start(t);
  await read();
  state.outage = 10;
  equal(await read(), "session");
  state.outage = 100;
  await rejects(read(), { code: "server-error" });
});

test("a write to Harbor is never sent", async (t) => {
  const { api } = await start(t);
  await rejects(api.send("DELETE", "/projects/shop"), /only reads/);
});

test("a check of Sampan is marked as a copy's, so that no mirror answers it", async (t) => {
  const { env, url, state } = await start(t);
  const { remote } = connectSampan(env, { url, credentials: { username: "a", password: "b" } });
  const repository = remote.repository("library/nginx" as RepositoryName);
  await repository.headManifest({ type: "tag", tag: "1" as Tag });
  equal(state.isCopy, true);
});
