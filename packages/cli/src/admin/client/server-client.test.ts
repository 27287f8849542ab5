// Each way a request can fail produces a one-line message with a remedy.

import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { type Scripted, startScriptedServer } from "../../testing/scripted-server.ts";
import { createTestTerminal } from "../../testing/terminal.ts";
import { connect, createServerClient, serverUrl } from "./server-client.ts";

const ann = { user: "ann", password: "s:ecret" };

/** The message of a demand that is answered so. */
async function refusal(context: TestContext, answer: Scripted, credentials = ann): Promise<string> {
  const { url } = await startScriptedServer(context, () => answer);
  const message = await messageOf(createServerClient(url, credentials).demand("GET /ping"));
  return message.replaceAll(url, "URL");
}

async function messageOf(promise: Promise<unknown>): Promise<string> {
  let message = "";
  await rejects(promise, (error: Error) => {
    message = error.message;
    return true;
  });
  return message;
}

test("a request carries the credentials and its body as JSON", async (context) => {
  const server = await startScriptedServer(context, () => ({ status: 200, body: '{"a":1}' }));
  const client = createServerClient(server.url, ann);
  deepEqual((await client.demand("POST /labels", { body: { name: "b" } })).body, { a: 1 });
  const [asked] = server.asked;
  equal(asked?.path, "/api/v2.0/labels");
  equal(asked?.body, '{"name":"b"}');
  equal(asked?.headers.authorization, `Basic ${Buffer.from("ann:s:ecret").toString("base64")}`);
  equal(asked?.headers["content-type"], "application/json");
});

test("the server's warnings are printed once, on standard error", async (context) => {
  const headers = { warning: '299 - "one, with a \\"quote\\"", 110 proxy "stale", 299 - "two"' };
  const { url } = await startScriptedServer(context, () => ({ status: 200, body: "", headers }));
  const terminal = createTestTerminal({ environment: { SAMPAN_PASSWORD: "secret" } });
  const client = await connect(terminal, { url });
  await client.demand("POST /system/scanAll/stop");
  await client.ask("GET /ping");
  equal(terminal.errors(), 'warning: one, with a "quote"\nwarning: two\n');
  equal(terminal.output(), "");
});

test("without credentials there is no header for them", async (context) => {
  const server = await startScriptedServer(context, () => ({ status: 204, body: "" }));
  equal((await createServerClient(server.url, null).ask("GET /ping")).body, null);
  equal(server.asked[0]?.headers.authorization, undefined);
});

test("a 401 shows the server's message unless the password was wrong", async (context) => {
  const say = (message: string, headers = {}) => {
    const body = JSON.stringify({ errors: [{ code: "UNAUTHORIZED", message }] });
    return refusal(context, { status: 401, body, headers });
  };
  equal(await say("locked", { "x-sampan-error-code": "login-refused" }), "locked (at URL)");
  const wrong = "wrong user or password for ann at URL";
  equal(await say("the user is wrong", { "x-sampan-error-code": "wrong-password" }), wrong);
  equal(await say("unauthorized"), wrong);
});

test("an error response includes the server's message", async (context) => {
  const body = JSON.stringify({ errors: [{ code: "X", message: "the name is taken" }] });
  const say = (status: number) => refusal(context, { status, body });
  equal(await say(401), "wrong user or password for ann at URL");
  equal(await say(403), "permission denied for ann: the name is taken");
  equal(await say(404), "the name is taken (404 from URL)");
  equal(await say(409), "the name is taken (409 from URL)");
  const headers = { "x-request-id": "r1" };
  const failed = await refusal(context, { status: 500, body, headers });
  equal(failed, "the name is taken (500 from URL, request r1)");
  match(
    await refusal(context, { status: 404, body: "" }),
    /^URL does not support this request \(404\); is it/,
  );
  equal(await refusal(context, { status: 500, body: "<html>" }), "the request to URL failed (500)");
});

test("a server's message cannot control the terminal", async (context) => {
  const body = JSON.stringify({ errors: [{ message: "\u001b[2J\r\nbad" }] });
  match(
    await refusal(context, { status: 409, body }),
    /^\ufffd\[2J\ufffd\ufffdbad \(409 from URL\)$/,
  );
});

test("an anonymous user gets the login command", async (context) => {
  const { url } = await startScriptedServer(context, () => ({ status: 401, body: "" }));
  match(
    await messageOf(createServerClient(url, null).demand("GET /ping")),
    /requires authentication; log in with: sampan login http/,
  );
});

test("a redirect is not followed, for it would carry the password along", async (context) => {
  const headers = { location: "http://127.0.0.1:1/" };
  equal(
    await refusal(context, { status: 302, body: "", headers }),
    "the request to URL failed (302)",
  );
});

test("a refused connection is reported with a remedy", async () => {
  const url = `http://127.0.0.1:${await closedPort()}`;
  const message = await messageOf(createServerClient(url, null).ask("GET /ping"));
  equal(
    message,
    `cannot connect to ${url}: connection refused; start the server with sampan up, ` +
      `or set another URL with --url or SAMPAN_URL`,
  );
});

test("a server with another protocol is reported", async (context) => {
  const server = createServer((socket) => socket.end("220 mail.test ESMTP\r\n"));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  context.after(() => server.close());
  const bound = server.address();
  const port = typeof bound === "object" ? bound?.port : 0;
  const client = createServerClient(`http://127.0.0.1:${port}`, null);
  match(
    await messageOf(client.ask("GET /ping")),
    /^no response from .*; is it a Sampan server, or should the URL be https:.*\?$/,
  );
});

async function closedPort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const bound = server.address();
  await new Promise((resolve) => server.close(resolve));
  return typeof bound === "object" ? (bound?.port ?? 0) : 0;
}

test("the server's URL comes from the flag, the environment, or is the default", () => {
  const terminal = createTestTerminal({ environment: { SAMPAN_URL: "https://r.test/" } });
  equal(serverUrl(terminal, undefined), "https://r.test");
  equal(serverUrl(terminal, "http://a.test:1"), "http://a.test:1");
  equal(serverUrl(createTestTerminal(), undefined), "http://127.0.0.1:8080");
});

test("a wrong URL is a usage error that names its source", async () => {
  const terminal = createTestTerminal({ environment: { SAMPAN_URL: "8080" } });
  await rejects(async () => serverUrl(terminal, undefined), {
    exitCode: 2,
    message: /^SAMPAN_URL: /,
  });
  await rejects(async () => serverUrl(terminal, "ftp://x"), { exitCode: 2, message: /^--url: / });
});

test("a request goes through HTTP_PROXY, unless it is for loopback", async (context) => {
  const proxy = await startScriptedServer(context, () => ({ status: 200, body: "1" }));
  const local = await startScriptedServer(context, () => ({ status: 200, body: "2" }));
  const before = process.env;
  context.after(() => {
    process.env = before;
  });
  process.env = { HTTP_PROXY: proxy.url };
  const remote = createServerClient("http://registry.test", null);
  equal((await remote.send("GET", "/a")).body, 1);
  equal(proxy.asked[0]?.headers.host, "registry.test");
  match(proxy.asked[0]?.headers["user-agent"] ?? "", /^sampan\/\d/);
  equal((await createServerClient(local.url, null).send("GET", "/a")).body, 2);
  process.env = { HTTP_PROXY: "ftp://127.0.0.1:1" };
  match(await messageOf(remote.ask("GET /ping")), /^HTTP_PROXY is invalid/);
});

test("a change that is based on a record is sent only while the record is the same", async (context) => {
  let current: Scripted = { status: 200, body: '{"name":"a"}', headers: { etag: '"1"' } };
  const server = await startScriptedServer(context, () => current);
  const request = { params: { label: 1 }, body: { name: "b" }, basedOn: { name: "a" } };
  const save = () => createServerClient(server.url, ann).demand("PUT /labels/:label", request);
  await save();
  current = { status: 200, body: '{"name":"c"}', headers: { etag: '"2"' } };
  match(await messageOf(save()), /^nothing was done, because the record was changed/);
  // Harbor has no ETags.
  current = { status: 200, body: '{"name":"c"}' };
  await save();
  const puts = server.asked.filter(({ method }) => method === "PUT");
  deepEqual(
    puts.map(({ headers }) => headers["if-match"]),
    ['"1"', undefined],
  );
});

test("a caller that may not read a record compares its row after it has the ETag", async (context) => {
  let row = '{"name":"a"}';
  const server = await startScriptedServer(context, (): Scripted => {
    const { method, path, headers } = server.asked.at(-1) ?? {};
    if (method === "GET") return { status: path?.endsWith("/1") ? 403 : 200, body: `[${row}]` };
    const status = headers?.["if-match"] === '"1"' ? 200 : 412;
    return { status, body: "", headers: { etag: '"1"' } };
  });
  const client = createServerClient(server.url, ann);
  const [basedOn] = (await client.demand("GET /labels", { query: { scope: "g" } })).body;
  const remove = () => client.demand("DELETE /labels/:label", { params: { label: 1 }, basedOn });
  await remove();
  row = '{"name":"b"}';
  match(await messageOf(remove()), /^nothing was done, because the record was changed/);
  deepEqual(
    server.asked
      .filter(({ method }) => method === "DELETE")
      .map(({ headers }) => headers["if-match"]),
    ['"unknown"', '"1"', '"unknown"'],
  );
});
