import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createPortal } from "./portal.ts";

async function serve(context: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "sampan-portal-"));
  mkdirSync(join(directory, "assets"));
  const files = {
    "index.html": '<meta content="STYLE_NONCE">',
    "outside.js": "outside",
    "assets/app-1.js": "plain",
    "assets/app-1.js.br": "brotli",
    "assets/app-1.js.gz": "gzip",
  };
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(directory, name), content);
  const stream = { write: () => {} };
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  const server = createServer(createPortal(env, directory)).listen(0, "127.0.0.1");
  await once(server, "listening");
  context.after(() => {
    server.close();
    rmSync(directory, { recursive: true, force: true });
  });
  const { port } = server.address() as AddressInfo;
  const send = async (path: string, headers = {}, method = "GET") => {
    const sent = request({ host: "127.0.0.1", port, path, headers, method, agent: false }).end();
    const [response] = await once(sent, "response");
    return { status: response.statusCode, headers: response.headers, body: await text(response) };
  };
  return { send, directory };
}

test("a browser gets the page at any path, with a new nonce each time", async (context) => {
  const { send } = await serve(context);
  const pages = [await send("/"), await send("/projects/a?page=2", { accept: "text/html" })];
  for (const { body, headers } of pages) {
    const nonce = /content="([^"]{24})"/.exec(body)?.[1];
    const policy = headers["content-security-policy"];
    assert.ok(policy.includes(`style-src 'self' 'nonce-${nonce}';`), policy);
    assert.doesNotMatch(policy, /unsafe|\*|https?:/);
    assert.equal(headers["cache-control"], "no-store");
  }
  assert.notEqual(pages[0]?.body, pages[1]?.body);
});

test("other clients and methods get a JSON error", async (context) => {
  const { send } = await serve(context);
  assert.equal((await send("/v1/_ping", { accept: "*/*" })).status, 404);
  assert.equal((await send("/projects", { accept: "text/html" }, "POST")).status, 404);
  const posted = await send("/", {}, "POST");
  assert.deepEqual([posted.status, posted.headers.allow], [405, "GET, HEAD"]);
});

test("an asset is sent in the best encoding that the client accepts", async (context) => {
  const { send } = await serve(context);
  const get = async (accepted: string) => {
    const { body, headers } = await send("/assets/app-1.js", { "accept-encoding": accepted });
    return [body, headers["content-encoding"]];
  };
  assert.deepEqual(await get("gzip, deflate, br"), ["brotli", "br"]);
  assert.deepEqual(await get("gzip, br;q=0"), ["gzip", "gzip"]);
  assert.deepEqual(await get("identity"), ["plain", undefined]);
});

test("only existing files in the assets folder are served", async (context) => {
  const { send } = await serve(context);
  for (const name of ["../outside.js", "..%2foutside.js", "app-2.js", "app-1.js.br", ""]) {
    assert.equal((await send(`/assets/${name}`, { accept: "text/html" })).status, 404, name);
  }
});

test("a missing build is an error response", async (context) => {
  const { send, directory } = await serve(context);
  rmSync(directory, { recursive: true });
  assert.equal((await send("/")).status, 500);
});
