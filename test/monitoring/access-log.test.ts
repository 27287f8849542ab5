// The access log of a running registry.

import assert from "node:assert/strict";
import crypto from "node:crypto";
import { EventEmitter, once } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import { connect } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest } from "@sampan/oci/model";
import { formatAddress } from "@sampan/server/config";
import { createSandbox, registryRole } from "../compatibility/sandbox.ts";

const password = "correct-horse-1";
const basic = (login: string) => ({ authorization: `Basic ${btoa(login)}` });
const admin = basic(`admin:${password}`);

async function start(context: TestContext, flags: Readonly<Record<string, string>>) {
  const lines: string[] = [];
  const written = new EventEmitter();
  const write = (line: string) => {
    if (JSON.parse(line).msg === "access") written.emit("line", lines.push(line));
  };
  const env = createNodeEnv({
    service: "test",
    log: { level: "info", format: "json", stream: { write } },
  });
  const sandbox = await createSandbox(context);
  const all = { adminPassword: password, supernodeListen: "off", ...flags };
  const { listen } = await sandbox.start(registryRole(env, join(sandbox.directory, "data"), all));
  let read = 0;
  const next = async (): Promise<Record<string, unknown>> => {
    while (lines.length <= read) await once(written, "line");
    return JSON.parse(lines[read++] ?? "");
  };
  const send = async (path: string, init: RequestInit = {}) => {
    const response = await fetch(`http://${formatAddress(listen)}${path}`, init);
    return { headers: response.headers, body: Buffer.from(await response.arrayBuffer()) };
  };
  /** Returns the response together with its line. */
  const logged = async (path: string, init: RequestInit = {}) => {
    const response = await send(path, init);
    const line = await next();
    return { ...response, line, summary: `${line["user"]} ${line["status"]}` };
  };
  return { lines, next, send, logged, open: () => connect(listen.port, listen.host) };
}

test("the access log", async (context) => {
  const flags = { accessLog: "true", trustedProxies: "127.0.0.1" };
  const { lines, next, send, logged, open } = await start(context, flags);

  await context.test("has the user, the forwarded address and the body sizes", async () => {
    const body = Buffer.alloc(300_000, 0xff);
    const digest = computeDigest(body);
    const headers = { ...admin, "x-forwarded-for": "192.0.2.7" };
    const path = "/v2/library/app/blobs/uploads/";
    await send("/readyz");
    const pushed = await logged(`${path}?digest=${digest}`, { method: "POST", headers, body });
    const { time: _, durationMs, ...line } = pushed.line;
    assert.equal(typeof durationMs, "number");
    assert.deepEqual(line, {
      level: "info",
      service: "test",
      msg: "access",
      user: "admin",
      client: "192.0.2.7",
      method: "POST",
      path,
      status: 201,
      receivedBytes: body.length,
      sentBytes: 0,
    });
    for (const each of [`/v2/library/app/blobs/${digest}`, "/v2/", "/api/v2.0/projects"]) {
      const pulled = await logged(each, { headers: admin });
      assert.equal(pulled.line["sentBytes"], pulled.body.length, each);
      assert.equal(pulled.line["client"], "127.0.0.1");
    }
  });

  await context.test("names the user of every valid credential, and logs no secret", async () => {
    const form = (fields: Record<string, string>) => ({
      method: "POST",
      body: new URLSearchParams({ ...fields, password }),
    });
    const issued = await logged(`/service/token?password=${password}`, { headers: admin });
    const { token } = JSON.parse(issued.body.toString());
    const login = await logged("/c/login", form({ principal: "admin" }));
    const [cookie = ""] = String(login.headers.get("set-cookie")).split(";");
    const bearer = { authorization: `Bearer ${token}` };
    const requests = [
      issued,
      login,
      await logged("/service/token", form({ grant_type: "password", username: "admin" })),
      await logged("/api/v2.0/users/current", { headers: { cookie } }),
      await logged("/v2/", { headers: bearer }),
    ];
    for (const { summary } of requests) assert.equal(summary, "admin 200");
    const outOfScope = await logged("/v2/library/app/tags/list", { headers: bearer });
    assert.equal(outOfScope.summary, "admin 401");
    // A rejected name may be a password that was typed into the wrong field.
    const rejected = await logged("/v2/", { headers: basic(`${password}:admin`) });
    assert.equal(rejected.summary, "anonymous 401");
    for (const secret of [password, token, cookie, admin.authorization]) {
      assert.ok(!lines.join("").includes(secret));
    }
  });

  await context.test("keeps a path inside its field, and shortens a long one", async () => {
    const socket = open().resume();
    const path = '/v2/%0a","user":"admin"}\\n{';
    socket.write(`GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`);
    const quoted = await next();
    assert.deepEqual([quoted["path"], quoted["user"]], [path, "anonymous"]);
    socket.destroy();
    const { line } = await logged(`/v2/${"a".repeat(5000)}`);
    assert.equal(line["path"], `/v2/${"a".repeat(1020)}…`);
  });

  await context.test(
    "has the requests of a client that disconnects, also queued ones",
    async (t) => {
      // Password checks wait until this test ends, so the socket closes first.
      const { mock } = t.mock.method(crypto, "scrypt", () => {});
      syncBuiltinESMExports();
      t.after(() => {
        mock.restore();
        syncBuiltinESMExports();
        for (const call of mock.calls) Reflect.apply(crypto.scrypt, crypto, call.arguments);
      });
      const socket = open().resume();
      const request = (path: string, login: string) =>
        `GET ${path} HTTP/1.1\r\nHost: a\r\nAuthorization: ${basic(login).authorization}\r\n\r\n`;
      socket.end(request("/v2/", "admin:first") + request("/v2/_catalog", "admin:second"));
      const both = [await next(), await next()].map((line) => `${line["path"]} ${line["status"]}`);
      assert.deepEqual(both.sort(), ["/v2/ 499", "/v2/_catalog 499"]);
    },
  );
});

test("the access log ignores the forwarding headers of an untrusted peer", async (context) => {
  const { logged } = await start(context, { accessLog: "true", trustedProxies: "192.0.2.1" });
  const { line } = await logged("/v2/", { headers: { "x-forwarded-for": "192.0.2.7" } });
  assert.equal(line["client"], "127.0.0.1");
});

test("the access log is off by default", async (context) => {
  const { lines, send } = await start(context, {});
  await send("/v2/");
  await send("/v2/");
  assert.deepEqual(lines, []);
});
