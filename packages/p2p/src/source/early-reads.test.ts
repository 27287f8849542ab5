// One request authorizes a client and reads its blob, over real connections.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest, formatContentRange, parseRange } from "@sampan/oci/model";
import type { BlobRequest } from "../wire/messages.ts";
import { readAll } from "./conformance.ts";
import { perRegistryMax, unclaimedMs } from "./early-reads.ts";
import { createRegistrySource } from "./registry-source.ts";

const content = Buffer.alloc(1_000, "layer");
const bytes = content.length;
const [whole, probe] = [`bytes=0-${bytes - 1}`, "bytes=0-0"];
const found = { ok: true, value: { bytes, ranges: true } };
const signal = new AbortController().signal;

interface Quirks {
  /** Answers 200 if the range is the whole blob. */
  readonly isWhole200?: boolean;
  /** Answers 416 if the range ends after the blob. */
  readonly isStrict?: boolean;
  /** Sends only the first half of a body. */
  readonly hangs?: boolean;
}

/** Starts a registry that allows only the login `Bearer good`, and only in `a/b`. */
async function open(context: TestContext, quirks: Quirks = {}) {
  const asked: string[] = [];
  const responses: ServerResponse[] = [];
  const server = createServer(({ headers, url = "" }, response) => {
    asked.push(headers.range ?? "");
    responses.push(response);
    const version = { "docker-distribution-api-version": "registry/2.0" };
    if (headers.authorization !== "Bearer good" || !url.startsWith("/v2/a/b/"))
      return void response.writeHead(403, version).end();
    const parsed = parseRange(headers.range, bytes);
    if (quirks.isStrict && Number(headers.range?.split("-")[1]) >= bytes)
      return void response.writeHead(416, version).end();
    if (parsed.type !== "partial" || (quirks.isWhole200 && headers.range === whole))
      return void response.end(content);
    const part = content.subarray(parsed.range.start, parsed.range.end);
    const range = formatContentRange(parsed.range, bytes);
    response.writeHead(206, { "content-range": range, "content-length": part.length });
    if (quirks.hangs) response.write(part.subarray(0, part.length / 2));
    else response.end(part);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const expiries: (() => void)[] = [];
  const timer: typeof env.clock.timer = (ms, expire) => {
    if (ms !== unclaimedMs) return env.clock.timer(ms, expire);
    expiries.push(expire);
    return { cancel: () => undefined };
  };
  const source = createRegistrySource(
    { ...env, clock: { ...env.clock, timer } },
    { registries: null, plainHttp: [], stallMs: 60_000, connectionsMax: 16 },
  );
  context.after(() => {
    source.close();
    server.close();
    server.closeAllConnections();
  });
  const wanted: BlobRequest = {
    registry: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    repository: "a/b",
    digest: computeDigest(content),
    credential: "Bearer good",
  };
  const read = async (caller = wanted, start = 0): Promise<Buffer | number> => {
    const given = await source.read(caller, { start, end: bytes }, signal);
    return given.ok ? Buffer.from(await readAll(given.value)) : given.error.status;
  };
  return { asked, expiries, read, responses, source, wanted };
}

test("one announced read needs no request of its own", async (context) => {
  const { asked, read, source, wanted } = await open(context);
  deepEqual(await source.find(wanted, signal, bytes), found);
  deepEqual(await read(), content);
  deepEqual(asked, [whole]);
  equal(await read({ ...wanted, credential: "Bearer bad" }), 403);
});

test("every client is authorized by a request of its own while a response is waiting", async (context) => {
  const { asked, read, source, wanted } = await open(context);
  deepEqual(await source.find(wanted, signal, bytes), found);
  const refused = await source.find({ ...wanted, credential: "Bearer bad" }, signal, bytes);
  equal(refused.ok || refused.error.status, 403);
  equal(await read({ ...wanted, repository: "a/other" }), 403);
  deepEqual(await read(wanted, 10), content.subarray(10));
  deepEqual(await read(), content);
  deepEqual(asked, [whole, probe, whole, `bytes=10-${bytes - 1}`]);
});

test("a read waits for the early request, and sends its own if that is refused", async (context) => {
  for (const credential of ["Bearer good", "Bearer bad"]) {
    const { asked, read, source, wanted } = await open(context);
    const [answer, given] = await Promise.all([
      source.find({ ...wanted, credential }, signal, bytes),
      read(),
    ]);
    equal(answer.ok, credential === "Bearer good");
    deepEqual(given, content);
    deepEqual(asked, answer.ok ? [whole] : [whole, whole]);
  }
});

test("the size and the support for ranges come from the registry, whatever is announced", async (context) => {
  const cases: readonly [Quirks, number][] = [
    [{}, bytes - 1],
    [{}, bytes + 1],
    [{ isStrict: true }, bytes + 1],
    [{ isWhole200: true }, bytes],
  ];
  for (const [quirks, announced] of cases) {
    const { asked, read, source, wanted } = await open(context, quirks);
    deepEqual(await source.find(wanted, signal, announced), found);
    deepEqual(await read(), content);
    deepEqual(asked.slice(1), announced === bytes ? [probe] : [probe, whole]);
  }
});

test("a response that no read takes is closed", async (context) => {
  const { expiries, responses, source, wanted } = await open(context, { hangs: true });
  deepEqual(await source.find(wanted, signal, bytes), found);
  ok(responses[0] !== undefined && expiries.length === 1);
  const closed = once(responses[0], "close");
  expiries[0]?.();
  await closed;
});

test("the read's signal ends the response that it has taken", async (context) => {
  const { source, wanted } = await open(context, { hangs: true });
  await source.find(wanted, signal, bytes);
  const stop = new AbortController();
  const read = await source.read(wanted, { start: 0, end: bytes }, stop.signal);
  ok(read.ok);
  await rejects(async () => {
    for await (const _ of read.value) stop.abort();
  });
});

test("only a few responses of a registry wait at once", async (context) => {
  const { asked, source, wanted } = await open(context);
  for (let layer = 0; layer <= perRegistryMax; layer++) {
    const digest = computeDigest(Buffer.from([layer]));
    deepEqual(await source.find({ ...wanted, digest }, signal, bytes), found);
  }
  deepEqual(asked, [...Array.from({ length: perRegistryMax }, () => whole), probe]);
});
