import { deepEqual, equal, match, notEqual, ok, rejects } from "node:assert/strict";
import type { IncomingHttpHeaders } from "node:http";
import { test } from "node:test";
import { fileAt, fileSourceConformance, readRange, statOf } from "./conformance.ts";
import { createMemoryFileSource } from "./memory-file-source.ts";
import { serveFiles, serveHttp } from "./testing/served-files.ts";
import { serveFtp } from "./testing/served-ftp.ts";
import { openOrigin } from "./testing/test-origin.ts";

const signal = new AbortController().signal;

fileSourceConformance("memory", async (_, held) => ({ source: held, base: "http://a.example" }));
fileSourceConformance("HTTP with ETag", async (t, held) => ({
  source: openOrigin(t),
  base: await serveFiles(t, held, { ranges: true, validator: "etag" }),
}));
fileSourceConformance("HTTP with Last-Modified and no ranges", async (t, held) => ({
  source: openOrigin(t),
  base: await serveFiles(t, held, { ranges: false, validator: "last-modified" }),
}));
fileSourceConformance("FTP", async (t, held) => ({
  source: openOrigin(t),
  base: await serveFtp(t, held),
}));

test("credentials stay with their origin, even if a redirect leads back", async (t) => {
  const seen: IncomingHttpHeaders[] = [];
  const other = await serveHttp(t, (request, response) => {
    seen.push(request.headers);
    response.writeHead(302, { location: `${own}/end` }).end();
  });
  const own: string = await serveHttp(t, (request, response) => {
    seen.push(request.headers);
    if (request.url === "/end") response.end("x");
    else response.writeHead(302, { location: request.url === "/a" ? "/b" : other }).end();
  });
  const headers = [
    ["private-token", "t"],
    ["accept-encoding", "gzip"],
  ] as const;
  await statOf(openOrigin(t), fileAt(`${own.replace("//", "//me:p%40ss@")}/a`, headers));
  const login = [`Basic ${btoa("me:p@ss")}`, "t", "identity"];
  const none = [undefined, undefined, "identity"];
  deepEqual(
    seen.map((each) => [each.authorization, each["private-token"], each["accept-encoding"]]),
    [login, login, none, none],
  );
});

test("the allowlist and the address guard apply to redirects and to FTP", async (t) => {
  let requests = 0;
  const target = await serveHttp(t, (_, response) => response.end(`${++requests}`));
  const first = await serveHttp(t, (_, response) => {
    response.writeHead(302, { location: target.replace("127.0.0.1", "localhost") }).end();
  });
  const ftp = await serveFtp(t, createMemoryFileSource(), { intercept: () => `${++requests}` });
  for (const url of [first, `${ftp}/a`]) {
    const listed = await openOrigin(t, { hosts: [new URL(first).host] }).stat(fileAt(url), signal);
    match(listed.ok ? "" : listed.error.message, /not in the list of allowed sources/);
    let checks = 0;
    const guarded = openOrigin(t, { mayReach: () => url === first && checks++ === 0 });
    await rejects(guarded.stat(fileAt(url), signal), { code: "forbidden" });
  }
  equal(requests, 0);
});

test("a weak ETag and a recent, zero or missing time are no version", async (t) => {
  const now = new Date().toUTCString();
  const cases = [
    { etag: 'W/"a"' },
    { "last-modified": now, date: now },
    { "last-modified": new Date(1000).toUTCString() },
    {},
  ];
  const source = openOrigin(t);
  const base = await serveHttp(t, (request, response) => {
    response.writeHead(200, cases[Number(request.url?.slice(1))]).write("hello ");
    response.end("world");
  });
  for (const index of cases.keys()) {
    const file = fileAt(`${base}/${index}`);
    const info = await statOf(source, file);
    deepEqual([info.version, info.bytes, info.ranges], [null, null, false]);
    equal(String(await readRange(source, file, info)), "hello world");
  }
});

test("the version covers the target of a redirect, and is absent if that varies", async (t) => {
  let target = () => "/v1";
  const base = await serveHttp(t, (request, response) => {
    if (request.url === "/latest") response.writeHead(302, { location: target() }).end();
    else response.setHeader("etag", '"same"').end("x");
  });
  const source = openOrigin(t);
  const file = fileAt(`${base}/latest`);
  const info = await statOf(source, file);
  notEqual(info.version, null);
  await readRange(source, file, info);
  let count = 1;
  target = () => `/v${++count}`;
  await rejects(readRange(source, file, info), { code: "changed" });
  equal((await statOf(source, file)).version, null);
});

test("a range is sent with If-Range, and a wrong or short one is not used", async (t) => {
  let sent = "";
  let condition: unknown;
  const base = await serveHttp(t, ({ headers }, response) => {
    condition ??= headers["if-range"];
    response.setHeader("etag", '"a"');
    if (headers.range === undefined) return void response.end("012345678");
    const isFirst = headers.range === "bytes=0-";
    response.writeHead(206, { "content-range": `bytes ${isFirst ? "0-8" : sent}/9` });
    response.end(isFirst ? "012345678" : "x");
  });
  const source = openOrigin(t);
  const info = await statOf(source, fileAt(base));
  for (sent of ["3-3", "2-2"]) {
    equal(String(await readRange(source, fileAt(base), info, { start: 2, end: 5 })), "234");
  }
  equal(condition, '"a"');
});

test("a short Retry-After is waited for, and a long one stops further requests", async (t) => {
  let requests = 0;
  const base = await serveHttp(t, (_, response) => {
    response.writeHead(429, { "retry-after": ++requests === 1 ? "0" : "200" }).end();
  });
  const source = openOrigin(t);
  for (const _ of [1, 2]) {
    const info = await source.stat(fileAt(base), signal);
    deepEqual([info.ok || info.error.status, requests], [429, 2]);
  }
});

test("an FTP file that changes during a read is never delivered whole", async (t) => {
  const held = createMemoryFileSource();
  let isChanging = false;
  const intercept = (line: string): undefined => {
    if (isChanging && line.startsWith("RETR")) held.put(file.url, Buffer.from("new"));
  };
  const file = fileAt(`${await serveFtp(t, held, { intercept })}/a`);
  held.put(file.url, Buffer.from("old"));
  const source = openOrigin(t);
  const info = await statOf(source, file);
  isChanging = true;
  const read = await source.read(file, info, { start: 0, end: 3 }, signal);
  ok(read.ok);
  await rejects(read.value[Symbol.asyncIterator]().next(), { code: "changed" });
});

test("FTP refuses a wrong login, an unreadable file, a line break and another data host", async (t) => {
  const held = createMemoryFileSource();
  let replies: Record<string, string> = {};
  const base = await serveFtp(t, held, { intercept: (line) => replies[line.slice(0, 4)] });
  held.put(`${base}/a`, Buffer.from("x"));
  const statusOf = async (path: string) => {
    const info = await openOrigin(t).stat(fileAt(`${base}/${path}`), signal);
    return info.ok || info.error.status;
  };
  equal(await statusOf("a%0D%0ANOOP"), 400);
  replies = { PASS: "530 no" };
  equal(await statusOf("a"), 401);
  replies = { RETR: "550 no" };
  equal(await statusOf("a"), 404);
  // No connection to 0.0.0.0 port 0 can leave the machine, even if the check is broken.
  replies = { EPSV: "502 no", PASV: "227 passive (0,0,0,0,0,0)" };
  await rejects(statusOf("a"), /PASV returned another host/);
});
