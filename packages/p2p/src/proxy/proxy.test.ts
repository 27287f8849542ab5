import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { createHash, generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import {
  type IncomingMessage,
  type RequestListener,
  type RequestOptions,
  request,
} from "node:http";
import type { Socket } from "node:net";
import os from "node:os";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { connect } from "node:tls";
import { IoError } from "@sampan/env";
import { fileAt } from "../files/conformance.ts";
import { createMemoryFileSource } from "../files/memory-file-source.ts";
import { awkwardOrigins, handlerOf, send as sendFile } from "../files/testing/awkward-origins.ts";
import { runServer, serveHttp } from "../files/testing/served-files.ts";
import { env, openOrigin } from "../files/testing/test-origin.ts";
import { writeCertificate } from "../identity/certificate-writer.ts";
import { createAccess } from "./access.ts";
import { openInterceptor } from "./interceptor.ts";
import { createProxy, type ProxyDeps, type ProxyOptions } from "./proxy.ts";

/**
 * Starts a proxy with a rule for `/shared/`. By default, the origin answers a probe with the head of
 * the shared file, and describes any other request.
 */
async function start(
  t: TestContext,
  given: Partial<ProxyOptions & ProxyDeps> = {},
  handle?: RequestListener,
) {
  const seen: IncomingMessage[] = [];
  const origin: string = await serveHttp(t, async (incoming, response) => {
    if (handle !== undefined) return handle(incoming, response);
    if (incoming.headers.range === "bytes=0-0") {
      if ("if-none-match" in incoming.headers) return void response.writeHead(304).end();
      const file = fileAt(`${origin}${incoming.url}`, [["authorization", "good"]]);
      const info = await files.stat(file, t.signal);
      ok(info.ok);
      const { bytes, headers } = info.value;
      response.writeHead(206, { ...headers, "content-range": `bytes 0-0/${bytes}` }).end("0");
      return;
    }
    seen.push(incoming);
    response.setHeader("set-cookie", ["a=1", "b=2"]).statusCode = 202;
    response.end(`${incoming.method} ${incoming.url} ${await text(incoming)}`);
  });
  const files = createMemoryFileSource();
  const rules = [{ protocol: null, host: "*", port: null, path: "/shared/*" }];
  const lists = { filteredQueryParams: [], interceptHosts: [], clients: [] };
  const all = {
    files,
    filesFromSwarm: files,
    interceptor: null,
    rules,
    certsDir: null,
    ...lists,
    ...given,
  };
  const { server, close } = createProxy(env, all, all);
  t.after(close);
  const proxy = `http://${await runServer(t, server)}`;
  const send = async (path: string, options: RequestOptions = {}, body = "") => {
    const agent = options.createConnection === undefined ? { agent: false } : {};
    const sent = request(proxy, { path, maxHeaderSize: 100_000, ...agent, ...options });
    if (body !== "") sent.write(body);
    const [response] = (await once(sent.end(), "response")) as [IncomingMessage];
    return { line: `${response.statusCode} ${await text(response)}`, headers: response.headers };
  };
  const tunnel = async (path = new URL(origin).host) => {
    const sent = request(proxy, { method: "CONNECT", path, agent: false }).end();
    const [response, socket] = (await once(sent, "connect")) as [IncomingMessage, Socket];
    t.after(() => void socket.destroy());
    return { status: response.statusCode, socket };
  };
  return { origin, seen, files, server, send, tunnel };
}

test("a GET that matches a rule is read from the file source, with ranges", async (t) => {
  const { origin, seen, files, send } = await start(t);
  const url = `${origin}/shared/a`;
  files.put(url, Buffer.from("0123456789"), { headers: { etag: '"a"' } });
  const cases = [
    [{}, "200 0123456789", undefined],
    [{ range: "bytes=2-4" }, "206 234", "bytes 2-4/10"],
    [{ range: "bytes=-2", "if-range": '"a"' }, "206 89", "bytes 8-9/10"],
    [{ range: "bytes=2-", "if-range": '"old"' }, "200 0123456789", undefined],
    [{ range: "bytes=10-" }, "416 ", "bytes */10"],
  ] as const;
  for (const [headers, line, range] of cases) {
    const got = await send(url, { headers });
    deepEqual([got.line, got.headers["content-range"]], [line, range]);
  }
  for (const query of ["v=1&download=true", "Expires=1&Signature=1"]) {
    equal((await send(`${url}?${query}`)).line, "200 0123456789");
  }
  equal(seen.length, 0);
});

test("other requests, and files that are refused or have no version, are forwarded", async (t) => {
  const { origin, seen, files, send } = await start(t);
  const content = Buffer.from("shared");
  for (const path of ["/other", "/shared/a"]) files.put(`${origin}${path}`, content);
  files.put(`${origin}/shared/new`, content, { version: null });
  files.put(`${origin}/shared/private`, content, { authorization: "good" });
  for (const path of ["/other", "/shared/new", "/shared/private"]) {
    equal((await send(`${origin}${path}`)).line, `202 GET ${path} `);
  }
  const url = `${origin}/shared/a`;
  const line = async (...args: Parameters<typeof send>) => (await send(...args)).line;
  equal(
    await line(`${origin}/shared/private`, { headers: { authorization: "good" } }),
    "200 shared",
  );
  equal(await line(url, { headers: { "if-none-match": '"a"' } }), "304 ");
  equal(await line(url, { headers: { "if-match": '"a"' } }), "200 shared");
  equal(await line(url, { headers: { range: "bytes=0-1,3-4" } }), "202 GET /shared/a ");
  const headers = { "proxy-authorization": "p", connection: "x-hop", "x-hop": "1", "x-end": "1" };
  const posted = await send(url, { method: "POST", headers }, "body");
  deepEqual(
    [posted.line, posted.headers["set-cookie"]],
    ["202 POST /shared/a body", ["a=1", "b=2"]],
  );
  deepEqual(
    Object.keys(headers).filter((name) => seen.at(-1)?.headers[name] === "1"),
    ["x-end"],
  );
  equal(seen.at(-1)?.headers["proxy-authorization"], undefined);
  match(await line("/shared/a"), /^400 .*is an HTTP proxy/);
});

test("each client gets the headers of its own response with a shared body", async (t) => {
  const disposition = Buffer.from('attachment; filename="模型"').toString("latin1");
  const md5 = (content: string) => createHash("md5").update(content).digest("base64");
  const { origin, files, send } = await start(t, {}, ({ headers }, response) => {
    response.writeHead(206, {
      "content-range": "bytes 0-0/6",
      "content-disposition": disposition,
      "content-md5": md5(headers["x-request-id"] === "1" ? "shared" : "s"),
      "set-cookie": [`id=${headers["x-request-id"]}`, "b=2"],
      connection: "x-hop",
      "x-hop": "1",
    });
    response.end(Buffer.from("s"));
  });
  files.put(`${origin}/shared/a`, Buffer.from("shared"));
  for (const id of ["1", "2"]) {
    const { line, headers } = await send(`${origin}/shared/a`, { headers: { "x-request-id": id } });
    deepEqual([line, headers["set-cookie"]], ["200 shared", [`id=${id}`, "b=2"]]);
    deepEqual([headers["content-disposition"], headers["x-hop"]], [disposition, undefined]);
    equal(headers["content-md5"], id === "1" ? md5("shared") : undefined);
  }
});

test("redirects and errors reach the client, and the target of a redirect is shared", async (t) => {
  let requests = 0;
  const { origin, files, send } = await start(t, {}, ({ url = "" }, response) => {
    requests++;
    if (url.startsWith("/cdn"))
      response.writeHead(206, { "content-range": "bytes 0-0/6" }).end("s");
    else response.writeHead(Number(url.slice(-3)), { location: "/cdn?sig=1" }).end("own");
  });
  files.put(`${origin}/cdn`, Buffer.from("shared"));
  await send(`${origin}/other/302`);
  equal((await send(`${origin}/cdn?sig=1`)).line, "206 s");
  for (const status of [200, 302, 401, 404, 429]) {
    requests = 0;
    files.put(`${origin}/shared/${status}`, Buffer.from("old"));
    const { line, headers } = await send(`${origin}/shared/${status}`);
    deepEqual([line, headers.location, requests], [`${status} own`, "/cdn?sig=1", 1]);
  }
  equal((await send(`${origin}/cdn?sig=1`)).line, "200 shared");
});

test("a request is forwarded if the origin rejects the probe or has another version", async (t) => {
  const { origin, files, send } = await start(t, {}, ({ headers, url = "" }, response) => {
    const head = { etag: '"new"', "content-range": "bytes 0-0/3" };
    if (headers.range === undefined) response.end("new");
    else response.writeHead(Number(url.slice(-3)), head).end("n");
  });
  for (const status of [206, 403, 416, 501]) {
    files.put(`${origin}/shared/${status}`, Buffer.from("old"), { headers: { etag: '"old"' } });
    equal((await send(`${origin}/shared/${status}`)).line, "200 new");
  }
});

const large = Buffer.alloc(100_000, "origin");

/** `/shared/new` redirects to a new URL each time. Every other URL works once. */
function singleUse(
  target = "",
  headers: Record<string, string> = { etag: '"a"' },
): RequestListener {
  const used = new Set<string | undefined>();
  return handlerOf((visit) => {
    const { request, response, count } = visit;
    if (request.url === "/shared/new") response.writeHead(302, { location: target + count }).end();
    else if (used.has(request.url)) response.writeHead(410).end();
    else sendFile(visit, headers);
    used.add(request.url);
  }, large);
}

test("a URL with a token is shared, or else comes from the first response", async (t) => {
  const { origin, files, send } = await start(t, {}, singleUse());
  for (const path of ["a?token=1", "a?sig=1", "0123456789abcdef/a"]) {
    ok((await send(`${origin}/shared/${path}`)).line === `200 ${large}`, path);
    equal((await send(`${origin}/shared/${path}`)).line, "410 ");
  }
  const rest = { headers: { range: "bytes=2-" } };
  ok((await send(`${origin}/shared/a?token=2`, rest)).line === `206 ${large.subarray(2)}`);
  const shared = Buffer.alloc(large.length, "swarm");
  files.put(`${origin}/shared/a`, shared, { headers: { etag: '"a"' } });
  ok((await send(`${origin}/shared/a?token=3`)).line === `200 ${shared}`);
  ok((await send(`${origin}/shared/a?token=4`, rest)).line === `206 ${shared.subarray(2)}`);
});

test("a redirect to a URL that works once is downloaded, and only once", async (t) => {
  for (const handle of [singleUse("/cdn?token="), singleUse("/cdn/"), singleUse("/cdn/", {})]) {
    const files = openOrigin(t);
    const { origin, send } = await start(t, { files, filesFromSwarm: files }, handle);
    const target = `${origin}${(await send(`${origin}/shared/new`)).headers.location}`;
    ok((await send(target)).line === `200 ${large}`, target);
    equal((await send(target)).line, "410 ");
  }
});

test("a renewed redirect gives neither the referrer's cached file nor its cookies", async (t) => {
  const handle = singleUse("/cdn?token=", { etag: '"a"', "set-cookie": "session=1" });
  const { origin, files, send } = await start(t, {}, handle);
  const other = Buffer.alloc(large.length, "other");
  files.put(`${origin}/shared/new`, other, { headers: { etag: '"a"' } });
  const reply = await send(`${origin}${(await send(`${origin}/shared/new`)).headers.location}`);
  ok(reply.line === `200 ${large}`);
  equal(reply.headers["set-cookie"], undefined);
});

test("the single-use target of a redirected POST is forwarded", async (t) => {
  const { origin, send } = await start(t, {}, singleUse("/cdn/"));
  const { location } = (await send(`${origin}/shared/new`, { method: "POST" })).headers;
  ok((await send(`${origin}${location}`)).line === `200 ${large}`);
});

test("malformed and large headers reach the client in a valid form", async (t) => {
  const origins = Object.entries(awkwardOrigins).filter(([name]) => /header|LF|Length/.test(name));
  const twoLengths = "Content-Length: 1\r\nTransfer-Encoding: chunked\r\nConnection: close";
  const chunked = `HTTP/1.1 200 OK\r\n${twoLengths}\r\n\r\n4\r\nbody\r\n0\r\n\r\n`;
  origins.push(["has two lengths", ({ request }) => request.socket.end(chunked)]);
  for (const [name, answer] of origins) {
    const { origin, send } = await start(t, {}, handlerOf(answer, Buffer.from("body")));
    for (const path of ["/shared/a", "/other"]) {
      equal(`${name}: ${(await send(`${origin}${path}`)).line}`, `${name}: 200 body`);
    }
  }
});

test("a download that fails midway breaks the client's connection", async (t) => {
  const { origin, files, send } = await start(t);
  files.put(`${origin}/shared/a`, Buffer.from("0123"));
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    yield Buffer.from("01");
    throw new IoError("changed", "the file changed");
  };
  files.read = async () => ({ ok: true, value: chunks() });
  await rejects(send(`${origin}/shared/a`), { code: "ECONNRESET" });
});

test("CONNECT opens a tunnel to which no rule applies", async (t) => {
  const { origin, files, send, tunnel } = await start(t);
  files.put(`${origin}/shared/a`, Buffer.from("shared"));
  const { socket } = await tunnel();
  equal((await send("/shared/a", { createConnection: () => socket })).line, "202 GET /shared/a ");
  equal((await tunnel("127.0.0.1")).status, 400);
});

test("the address guard applies to forwarded requests and to tunnels", async (t) => {
  const { origin, seen, send, tunnel } = await start(t, { mayReach: () => false });
  for (const url of [origin, origin.replace("127.0.0.1", "localhost")]) {
    match((await send(`${url}/a`)).line, /^403 .*not allowed/);
    equal((await tunnel(new URL(url).host)).status, 403);
  }
  equal(seen.length, 0);
});

test("another machine's download never uses the agent's own access to the origin", async (t) => {
  const clients = [{ address: "192.0.2.0", bits: 24, family: "ipv4" } as const];
  const filesFromSwarm = createMemoryFileSource();
  const { origin, files, server, send } = await start(t, { clients, filesFromSwarm });
  files.put(`${origin}/shared/a`, Buffer.from("only on loopback"));
  const value = "192.0.2.7";
  server.on("connection", (socket) => Object.defineProperty(socket, "remoteAddress", { value }));
  match((await send(`${origin}/shared/a`)).line, /^403 .*not allowed/);
});

test("another machine may not reach the addresses of this machine's interfaces", (t) => {
  t.mock.method(os, "networkInterfaces", () => ({
    eth0: [{ address: "192.0.2.1" }, { address: "2001:db8::1" }],
  }));
  const clients = [{ address: "192.0.2.0", bits: 24, family: "ipv4" } as const];
  const access = createAccess(env, { clients, certsDir: null });
  t.after(access.close);
  const targets = ["192.0.2.1", "::ffff:192.0.2.1", "2001:db8::1", "192.0.2.2"];
  const allowedFor = (remoteAddress: string) =>
    targets.filter((target) => access.outboundFor({ remoteAddress } as Socket)?.mayReach(target));
  deepEqual(allowedFor("192.0.2.7"), ["192.0.2.2"]);
  deepEqual(allowedFor("127.0.0.1"), targets);
});

test("another machine must be listed, and never reaches this machine's loopback", async (t) => {
  const clients = [{ address: "192.0.2.0", bits: 24, family: "ipv4" } as const];
  const { origin, seen, files, server, send, tunnel } = await start(t, { clients });
  files.put(`${origin}/shared/a`, Buffer.from("shared"));
  let value = "198.51.100.1";
  server.on("connection", (socket) => Object.defineProperty(socket, "remoteAddress", { value }));
  match((await send(`${origin}/shared/a`)).line, /^403 .*--proxy-clients/);
  equal((await tunnel()).status, 403);
  value = "::ffff:192.0.2.7";
  equal((await send(`${origin}/shared/a`)).line, "200 shared");
  match((await send(`${origin}/a`)).line, /^403 .*not allowed/);
  equal((await tunnel()).status, 403);
  equal(seen.length, 0);
});

function createAuthority(
  use: "authority" | "node" = "authority",
  untilMs = Date.now() + 3_600_000,
) {
  const issuerKeys = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const name = ["test", "CA"] as const;
  const names = { subject: name, issuer: name };
  const options = {
    ...names,
    fromMs: 0,
    untilMs,
    issuerKeys,
    publicKey: issuerKeys.publicKey,
    use,
  };
  const key = String(issuerKeys.privateKey.export({ type: "pkcs8", format: "pem" }));
  return { certificate: writeCertificate(env.random, options), key };
}

test("HTTPS to a named host is decrypted, and the host is that of CONNECT", async (t) => {
  const authority = createAuthority();
  const opened = await openInterceptor(env, authority);
  ok(opened.ok);
  const interceptHosts = [{ host: "localhost", port: null }];
  const { origin, files, send, tunnel } = await start(t, {
    interceptor: opened.value,
    interceptHosts,
  });
  const host = `localhost:${new URL(origin).port}`;
  files.put(`https://${host}/shared/a`, Buffer.from("shared"));
  const { socket } = await tunnel(host);
  const secure = connect({ socket, servername: "localhost", ca: authority.certificate });
  equal((await send("/shared/a", { createConnection: () => secure })).line, "200 shared");
  const other = await tunnel();
  equal((await send("/a", { createConnection: () => other.socket })).line, "202 GET /a ");
});

test("an unusable CA is refused with the reason", async () => {
  const cases = [
    [{ ...createAuthority(), certificate: "x" }, /not in PEM/],
    [{ ...createAuthority(), key: "x" }, /private key/],
    [{ ...createAuthority(), key: createAuthority().key }, /not the certificate's/],
    [createAuthority("node"), /not a CA/],
    [createAuthority("authority", 1_000), /expired/],
  ] as const;
  for (const [pem, reason] of cases) {
    const opened = await openInterceptor(env, pem);
    match(opened.ok ? "" : opened.error, reason);
  }
});

test("during an origin's wait, a shared download gets 429 without reaching it", async (t) => {
  let requests = 0;
  const { origin, send } = await start(t, {}, (_, response) => {
    requests += 1;
    response.writeHead(429, { ratelimit: '"resolvers";r=0;t=250' }).end();
  });
  match((await send(`${origin}/shared/a`)).line, /^429/);
  const { headers, line } = await send(`${origin}/shared/b`);
  deepEqual([line.slice(0, 3), Number(headers["retry-after"]) > 0, requests], ["429", true, 1]);
  await send(`${origin}/shared/b`, { headers: { authorization: "other" } });
  equal(requests, 2);
});
