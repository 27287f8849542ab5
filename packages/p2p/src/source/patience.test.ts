import { deepEqual, equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { unlessAborted } from "@sampan/env/async";
import { createNodeClock } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import {
  createHttpClient,
  type HttpClient,
  type HttpRequest,
  type HttpResponse,
} from "@sampan/oci/remote";
import { withPatience } from "./patience.ts";

const url = new URL("https://a.example/blob");
const request = { method: "GET", url, headers: { range: "bytes=0-99" }, repeatable: true } as const;

/** `delayMs` gives the time to the response of each request, by its number. */
function setUp(delayMs: (count: number, nowMs: number) => number) {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const startMs = clock.monotonic();
  const sent: HttpRequest[] = [];
  const network: HttpClient = {
    async send(each) {
      const ms = delayMs(sent.push(each), clock.monotonic() - startMs);
      await clock.sleep(ms, each.abandoned ?? each.signal);
      return { status: 206, discard: () => undefined } as HttpResponse;
    },
    close: () => undefined,
  };
  const http = withPatience(clock, network);
  const send = async () => {
    await world.drive(http.send(request));
    const reads = sent.filter(({ headers }) => headers["range"] === request.headers.range);
    return { reads: reads.length, ms: clock.monotonic() - startMs };
  };
  return { send, sent };
}

test("a slow source gets one request for the content", async () => {
  deepEqual(await setUp(() => 60_000).send(), { reads: 1, ms: 60_000 });
  deepEqual(await setUp((_, nowMs) => 120_000 - nowMs).send(), { reads: 1, ms: 120_000 });
});

test("a request on a dead connection is sent again", async () => {
  deepEqual(await setUp((count) => (count === 1 ? 3_600_000 : 0)).send(), { reads: 2, ms: 12_000 });
});

test("a body that pauses again gets more time", async () => {
  const { send, sent } = setUp(() => 0);
  for (const limitMs of [15_000, 75_000, 240_000]) {
    await send();
    const mayWait = sent.at(-1)?.mayWait;
    deepEqual([mayWait?.(limitMs - 1), mayWait?.(limitMs)], [true, false]);
  }
});

test("the HTTP client outlasts its timeout on request, and can abandon a request", async (t) => {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const real = createNodeClock();
  // Timeouts begin only when the server has the request, however slow this machine is.
  let arrived = once(server, "request");
  const timer = (ms: number, run: () => void) => {
    const cancelled = new AbortController();
    unlessAborted(arrived, cancelled.signal)
      .then(() => real.sleep(ms, cancelled.signal))
      .then(run, () => undefined);
    return { cancel: () => cancelled.abort() };
  };
  const clock = { monotonic: () => real.monotonic(), timer };
  const client = createHttpClient({ clock }, { stallMs: 5, connectionsMax: 2 });
  t.after(() => {
    client.close();
    server.close();
  });
  const local = {
    ...request,
    url: new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
  };
  const asked: number[] = [];
  await rejects(client.send({ ...local, mayWait: (ms) => asked.push(ms) < 3 }), {
    code: "stalled",
  });
  equal(asked.join(), "5,10,15");
  arrived = once(server, "request");
  const dead = new AbortController();
  void arrived.then(() => dead.abort());
  await rejects(client.send({ ...local, abandoned: dead.signal, mayWait: () => true }), {
    code: "interrupted",
  });
});
