import { deepEqual, equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { HttpClient, HttpResponse } from "@sampan/oci/remote";
import { withCircuitBreaker } from "./circuit-breaker.ts";

const stallMs = 15_000;

/** A simulated network in which only `a.example` has the given latency. */
function setUp() {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const host = {
    latencyMs: Number.POSITIVE_INFINITY,
    refuses: false,
    hangs: /^$/,
    paths: [] as string[],
  };
  const network: HttpClient = {
    async send({ signal, url }) {
      const hostMs = url.host === "a.example" ? host.latencyMs : 0;
      const latencyMs =
        url.pathname === "/stalls" || host.hangs.test(url.href) ? Number.POSITIVE_INFINITY : hostMs;
      host.paths.push(url.pathname);
      if (host.refuses) throw new IoError("unreachable", "refused", { code: "ECONNREFUSED" });
      await clock.sleep(Math.min(latencyMs, stallMs), signal);
      if (latencyMs > stallMs) throw new IoError("stalled", "timed out");
      return { status: 200, discard: () => undefined } as HttpResponse;
    },
    close: () => undefined,
  };
  const http = withCircuitBreaker(clock, network);
  const get = (url = "https://a.example/x") =>
    http.send({ method: "GET", url: new URL(url), headers: {}, repeatable: true });
  const play = (steps: () => Promise<void>) =>
    world.drive(rejects(get(), { code: "stalled" }).then(steps));
  return { clock, get, host, play, world };
}

test("after a timeout, requests to that host fail fast and share one probe", async () => {
  const { clock, get, host, play } = setUp();
  await play(async () => {
    const start = clock.monotonic();
    await Promise.all([1, 2, 3].map(() => rejects(get(), { code: "unreachable" })));
    equal(clock.monotonic() - start, 750);
    deepEqual(host.paths, ["/x", "/v2/", "/v2/"]);
    equal((await get("https://b.example/x")).status, 200);
  });
});

test("the first request after the host returns succeeds", async () => {
  const { get, host, play } = setUp();
  await play(async () => {
    await rejects(get(), { code: "unreachable" });
    host.latencyMs = 10;
    equal((await get()).status, 200);
  });
});

test("a slow host is used again once it responds to the probe", async () => {
  const { clock, get, host, play } = setUp();
  await play(async () => {
    host.latencyMs = 3_000;
    await rejects(get(), { code: "unreachable" });
    await clock.sleep(3_000);
    equal((await get()).status, 200);
  });
});

test("a refused connection is reported as it is and closes the circuit", async () => {
  const { get, host, play } = setUp();
  await play(async () => {
    host.refuses = true;
    await rejects(get(), { message: "refused" });
    host.refuses = false;
    host.latencyMs = 3_000;
    equal((await get()).status, 200);
  });
});

test("an old timeout is forgotten", async () => {
  const { clock, get, host, play } = setUp();
  await play(async () => {
    host.latencyMs = 3_000;
    await clock.sleep(61_000);
    equal((await get()).status, 200);
  });
});

test("one stalled URL does not make requests to a slow host fail", async () => {
  const { get, host, world } = setUp();
  host.latencyMs = 2_000;
  const stalled = rejects(get("https://a.example/stalls"), { code: "stalled" });
  equal((await world.drive(stalled.then(() => get()))).status, 200);
});

for (const [what, first, next] of [
  ["repository", "/v2/app/manifests/v1", "/v2/app/blobs/sha256:1"],
  ["token service", "/token?scope=repository:app:pull", "/token?scope=repository:app2:pull"],
] as const) {
  test(`a ${what} that hangs on a host that responds costs one timeout`, async () => {
    const { clock, get, host, world } = setUp();
    host.latencyMs = 10;
    host.hangs = /app/;
    const steps = async () => {
      await rejects(get(`https://a.example${first}`), { code: "stalled" });
      const start = clock.monotonic();
      for (let count = 0; count < 100; count++) {
        await rejects(get(`https://a.example${next}`), { code: "unreachable" });
      }
      equal(clock.monotonic() - start, 100 * 750);
      equal((await get("https://a.example/v2/other/manifests/v1")).status, 200);
      host.hangs = /^$/;
      equal((await get(`https://a.example${next}`)).status, 200);
      host.latencyMs = 2_000;
      equal((await get(`https://a.example${next}`)).status, 200);
    };
    await world.drive(steps());
  });
}
