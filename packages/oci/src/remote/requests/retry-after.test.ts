import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { HttpResponse } from "../http-client.ts";
import { createAuthorization } from "./authorization.ts";
import { RetryAfter, withAnnouncedWaits } from "./retry-after.ts";

/** A registry that rejects the first request. `sent` has the time of each request that it gets. */
function setUp(firstStatus: number, seconds: string) {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const start = clock.monotonic();
  const retryAfter = new RetryAfter(clock);
  const sent: number[] = [];
  const respond = async () => {
    const status = sent.push(clock.monotonic() - start) === 1 ? firstStatus : 200;
    const header = (name: string) => (name === "retry-after" ? seconds : null);
    return { status, header, discard: () => undefined } as HttpResponse;
  };
  const send = async (path: string, method = "GET") => {
    const url = new URL(`https://r.example/v2/a/${path}`);
    const request = { method, url, credential: "", signal: new AbortController().signal };
    return (await retryAfter.send(request, respond)).status;
  };
  return { clock, send, sent, world };
}

test("a request that starts during a short delay waits for its end", async () => {
  const { clock, send, sent, world } = setUp(429, "2");
  const both = Promise.all([send("blobs/1"), clock.sleep(500).then(() => send("blobs/2"))]);
  deepEqual(await world.drive(both), [200, 200]);
  deepEqual(sent, [0, 2_000, 2_000]);
});

test("a long delay ends after at most five minutes", async () => {
  const { clock, send, sent, world } = setUp(429, "86400");
  equal(await world.drive(send("blobs/1")), 429);
  equal(await world.drive(clock.sleep(290_000).then(() => send("blobs/1"))), 429);
  equal(await world.drive(clock.sleep(10_000).then(() => send("blobs/1"))), 200);
  deepEqual(sent, [0, 300_000]);
});

test("a 429 covers one method and kind of content, and a 503 one URL", async () => {
  for (const status of [429, 503]) {
    const { send } = setUp(status, "60");
    equal(await send("manifests/1"), status);
    equal(await send("manifests/1"), status);
    equal(await send("manifests/2"), status === 429 ? 429 : 200);
    equal(await send("manifests/1", "HEAD"), 200);
    equal(await send("blobs/1"), 200);
  }
});

test("a server that keeps asking for short waits holds only the first request", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const retryAfter = new RetryAfter(clock);
  const request = { method: "GET", url: new URL("https://r.example/v2/a/blobs/1"), credential: "" };
  const header = (name: string) => (name === "retry-after" ? "5" : null);
  const respond = async () => ({ status: 429, header, discard: () => undefined }) as HttpResponse;
  for (const expectedMs of [10_000, 0, 0]) {
    const start = clock.monotonic();
    const response = await world.drive(retryAfter.send(request, respond));
    deepEqual([response.header("retry-after"), clock.monotonic() - start], ["5", expectedMs]);
  }
});

test("the wait of one identity token delays no other", async () => {
  const { env } = createSimulatedWorld(1);
  let requests = 0;
  const send = async () => {
    requests++;
    const header = (name: string) => (name === "retry-after" ? "60" : null);
    return {
      status: 429,
      header,
      bytes: async (_: number): Promise<Uint8Array> => new Uint8Array(),
    } as HttpResponse;
  };
  const http = withAnnouncedWaits(env.clock, { send, close: () => undefined });
  const registry = new URL("https://r.example");
  const refused = {
    wwwAuthenticate: 'Bearer realm="/token"',
    scope: "",
    sent: null,
    signal: undefined,
  };
  const counts: number[] = [];
  for (const identityToken of ["one", "one", "two"]) {
    const credentials = { username: "", password: "", identityToken };
    await createAuthorization(env, { http, credentials, registry }).challenged(refused);
    counts.push(requests);
  }
  deepEqual(counts, [1, 1, 2]);
});
