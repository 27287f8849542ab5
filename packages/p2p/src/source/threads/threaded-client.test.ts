// Runs in its own process, because it counts and stops the worker threads of that process.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import type { Worker } from "node:worker_threads";
import { setMemoryBudget } from "@sampan/env/memory";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { HttpClientOptions, HttpRequest } from "@sampan/oci/remote";
import {
  createThreadedClient,
  demandMs,
  idleMs,
  requestsMax,
  restartMs,
  startBytesMin,
} from "./threaded-client.ts";

const content = Buffer.alloc(3_000_000, randomBytes(100_003));
const headers = { range: `bytes=0-${startBytesMin - 1}` };

const routes: Record<string, RequestListener> = {
  "/whole": (_, response) => response.setHeader("X-Twice", ["a", "b"]).end(content),
  "/paused": (_, response) => response.write("start"),
  "/reset": (request) => request.socket.resetAndDestroy(),
};

/** The threads and sockets are real. Only the main thread's clock is simulated. */
async function setUp(
  t: TestContext,
  options: Partial<HttpClientOptions> = {},
  isUnsizedLarge = false,
) {
  const server = createServer((request, response) =>
    routes[request.url ?? ""]?.(request, response),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const world = createSimulatedWorld(1);
  const budget = setMemoryBudget(world.env, 2 ** 30);
  const workers: Worker[] = [];
  const onWorker = (worker: Worker): number => workers.push(worker);
  process.on("worker", onWorker);
  const limits = { stallMs: 60_000, connectionsMax: 64, isBulk: true, ...options };
  const http = createThreadedClient(world.env, limits, { threadsMax: 2, isUnsizedLarge });
  t.after(() => {
    process.off("worker", onWorker);
    http.close();
    server.close().closeAllConnections();
  });
  const get = (path: string, more: Partial<HttpRequest> = {}) => {
    const url = new URL(path, `http://127.0.0.1:${port}`);
    return http.send({ method: "GET", url, headers, repeatable: true, ...more });
  };
  const download = async (more: Partial<HttpRequest> = {}): Promise<void> =>
    ok((await buffer((await get("/whole", more)).stream())).equals(content));
  const pass = (ms: number) => world.drive(world.env.clock.sleep(ms));
  return { server, port, budget, workers, get, download, pass };
}

test("shorter ranges start a thread only if they come together", async (t) => {
  const { workers, download, pass } = await setUp(t);
  const half = { headers: { range: `bytes=1-${startBytesMin / 2}` } };
  await download(half);
  await pass(demandMs);
  await download(half);
  equal(workers.length, 0);
  await download(half);
  equal(workers.length, 1);
});

test("files of unknown size share a thread until it is full", async (t) => {
  const { workers, get } = await setUp(t, {}, true);
  await Promise.all(Array.from({ length: requestsMax }, () => get("/paused", { headers: {} })));
  equal(workers.length, 1);
  await get("/paused", { headers: {} });
  equal(workers.length, 2);
});

test("only a large range starts a thread, which ends when it is idle", async (t) => {
  const { budget, workers, get, download, pass } = await setUp(t);
  await download({ headers: {} });
  await download({ headers: { range: `bytes=1-${startBytesMin - 1}` } });
  equal(workers.length, 0);
  await download();
  const response = await get("/whole");
  deepEqual([response.header("x-twice"), response.header("a")], ["a, b", null]);
  await pass(idleMs);
  ok(content.equals(await response.bytes(content.length)));
  await rejects((await get("/whole")).bytes(10), { code: "too-large" });
  equal(workers.length, 1);
  await Promise.all([...workers.map((worker) => once(worker, "exit")), pass(idleMs)]);
  equal(budget.usedBytes, 0);
});

test("parallel reads use several threads, and those beyond the limits use none", async (t) => {
  const { budget, workers, get, download } = await setUp(t);
  const others = budget.charge("download", budget.bytes);
  await download();
  equal(workers.length, 0);
  others.release();
  await Promise.all(Array.from({ length: 2 * requestsMax }, () => get("/paused")));
  const { usedBytes } = budget;
  await get("/paused");
  deepEqual([workers.length, budget.usedBytes], [2, usedBytes]);
});

test("the address guard applies to addresses and names", async (t) => {
  let isAllowed = false;
  const { port, get, download } = await setUp(t, { mayReach: () => isAllowed });
  await rejects(get("/whole"), { code: "forbidden" });
  await rejects(get(`http://localhost:${port}/whole`), { code: "forbidden" });
  isAllowed = true;
  await download();
});

test("failures keep their codes, before and during the body", async (t) => {
  const { server, get } = await setUp(t);
  await rejects(get("/reset"), { code: "unreachable", cause: { code: "ECONNRESET" } });
  const requested = once(server, "request");
  const chunks = (await get("/paused")).stream()[Symbol.asyncIterator]();
  equal(String((await chunks.next()).value), "start");
  (await requested)[1].destroy();
  await rejects(chunks.next(), { code: "interrupted" });
});

test("a silent source times out once its caller stops waiting", async (t) => {
  const { get } = await setUp(t, { stallMs: 1_000 });
  const mayWait = t.mock.fn((silentMs: number) => silentMs < 2_000);
  await rejects(get("/silent", { mayWait }), { code: "stalled" });
  equal(mayWait.mock.callCount(), 2);
});

test("an abort, or a reader that leaves, closes the connection", async (t) => {
  const { server, get } = await setUp(t);
  for (const [key, code] of Object.entries({ signal: "ABORT_ERR", abandoned: "interrupted" })) {
    const request = new AbortController();
    const failed = rejects(get("/silent", { [key]: request.signal }), { code });
    const [, response] = await once(server, "request");
    request.abort();
    await Promise.all([failed, once(response, "close")]);
  }
  const closed = once(server, "request").then(([, response]) => once(response, "close"));
  for await (const _ of (await get("/paused")).stream()) break;
  await closed;
});

test("a dead thread interrupts its read, and the next reads do without it", async (t) => {
  const { budget, workers, get, download, pass } = await setUp(t);
  const failed = rejects(buffer((await get("/paused")).stream()), { code: "interrupted" });
  await Promise.all([workers[0]?.terminate(), failed]);
  await download();
  deepEqual([workers.length, budget.usedBytes], [1, 0]);
  await pass(restartMs);
  process.once("worker", (worker) => void worker.terminate());
  await download();
  equal(workers.length, 2);
});
