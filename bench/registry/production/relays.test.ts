import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { claimsCheck, createQueryReader, sqlKind, startS3Relay } from "./relays.ts";

function message(type: string, body: string): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(4 + body.length);
  return Buffer.concat([Buffer.from(type), length, Buffer.from(body)]);
}

test("each SQL request is read once, however its bytes are split", () => {
  const login = [message("", "user\0Q\0"), message("p", "Q\0")];
  const bytes = Buffer.concat([
    ...login,
    message("Q", "one\0"),
    message("Q", "two\0"),
    message("X", ""),
  ]);
  for (let size = 1; size <= bytes.length; size += 1) {
    const queries: string[] = [];
    const read = createQueryReader((sql) => queries.push(sql));
    for (let at = 0; at < bytes.length; at += size) read(bytes.subarray(at, at + size));
    assert.deepEqual(queries, ["one", "two"], `in pieces of ${size} bytes`);
  }
});

test("a SQL request is named after the functions that it calls", () => {
  const guard = 'SELECT "s".now_ts() WHERE pg_is_in_recovery()';
  assert.equal(sqlKind(`${guard}; SELECT * FROM "s".get(1)`), "get");
  assert.equal(
    sqlKind('SELECT "s".commit(1);SELECT "s".commit(2);SELECT "s".leave(3)'),
    "commit + leave",
  );
  assert.equal(sqlKind("SELECT 1"), "other");
});

test("the S3 relay counts requests by operation, and tracks the objects that exist", async (t) => {
  const server = createServer((request, response) => {
    request.resume().on("end", () => {
      response.writeHead(request.url === "/b/refused" ? 503 : 200).end(request.headers.host);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const relay = await startS3Relay((server.address() as AddressInfo).port, 1);
  t.after(() => {
    relay.close();
    server.close();
  });
  const send = async (method: string, path: string, body: string | null = null) =>
    (await fetch(`http://127.0.0.1:${relay.port}${path}`, { method, body })).text();

  for (const key of ["x/1", "x/2", "x/3", "x/4", "refused"])
    await send("PUT", `/b/${key}`, "bytes");
  await send("DELETE", "/b/x/1");
  await send("POST", "/b?delete", "<Object><Key>x/2</Key></Object><Object><Key>x/3</Key></Object>");
  await send("DELETE", "/b/x/4?uploadId=7");
  await send("GET", "/b?list-type=2&prefix=claims%2F");
  assert.equal(await send("GET", "/b/x/4"), `127.0.0.1:${relay.port}`);

  assert.deepEqual([...relay.objects], ["/b/x/4"]);
  assert.deepEqual(Object.fromEntries(relay.counts), {
    PutObject: 5,
    DeleteObject: 1,
    DeleteObjects: 1,
    AbortMultipartUpload: 1,
    [claimsCheck]: 1,
    GetObject: 1,
  });
});
