import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { bindChecks, createHealthMonitor } from "@sampan/env/health";
import { createNodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { computeDigest } from "@sampan/oci/model";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { overriding } from "../../base/blobs/overriding.ts";
import { withMeta } from "../../base/meta/testing/meta-world.ts";
import { createHttpServer, initialise, RequestOutcomes } from "../../index.ts";
import { createRegistry } from "../../registry.ts";
import { findFailingRequests } from "./requests.health.ts";
import { storeNotReady } from "./store.health.ts";

function createWorld() {
  const env = createNodeEnv({
    service: "test",
    log: { level: "error", format: "json", stream: { write() {} } },
  });
  let nowMs = 0;
  const clock = overriding(env.clock, { monotonic: () => nowMs });
  const outcomes = new RequestOutcomes(clock);
  return {
    env,
    clock,
    outcomes,
    pass(seconds: number) {
      nowMs += seconds * 1_000;
    },
    found: () => findFailingRequests({ clock, outcomes }),
  };
}

type Phase = readonly [rounds: number, secondsApart: number, successes: number, failures: number];
const histories: readonly [name: string, severity: string | undefined, ...Phase[]][] = [
  ["an outage after heavy traffic", "error", [60, 5, 1000, 0], [4, 5, 0, 2]],
  ["a tenth that fails", "warning", [10, 5, 90, 10]],
  ["a hundredth that fails", undefined, [60, 5, 99, 1]],
  ["one burst", undefined, [2, 5, 0, 1000], [10, 5, 100, 1]],
  ["rare requests that all fail", "error", [5, 600, 0, 1]],
  ["a recovery", undefined, [30, 5, 0, 1000], [3, 5, 1, 0]],
  ["a few successes between failures", "warning", [10, 5, 9, 1], [4, 5, 2, 0]],
  ["an outage and then no requests", undefined, [10, 5, 0, 9], [1, 900, 0, 0]],
];

for (const [name, severity, ...phases] of histories) {
  test(`the finding for ${name} is: ${severity ?? "none"}`, () => {
    const { outcomes, pass, found } = createWorld();
    for (const [rounds, seconds, successes, failures] of phases) {
      for (let round = 0; round < rounds; round += 1) {
        pass(seconds);
        for (let n = 0; n < successes + failures; n += 1)
          outcomes.record("blob downloads", n < failures ? 500 : 200);
      }
    }
    assert.equal(found()[0]?.severity, severity);
  });
}

test("a worker's failures are reported with their commonest cause, whatever else succeeds", () => {
  const { clock, outcomes, pass, found } = createWorld();
  const worker = new RequestOutcomes(clock);
  for (let round = 0; round < 4; round += 1) {
    pass(5);
    for (let n = 0; n < 30; n += 1)
      worker.record("blob downloads", 500, `blob ${n} at https://me:secret@s3 is archived`);
    for (let n = 0; n < 20; n += 1) worker.record("blob downloads", 503, "busy");
    for (let n = 0; n < 2000; n += 1) outcomes.record("manifest requests", 200);
    for (let n = 0; n < 2000; n += 1) outcomes.record("blob downloads", 401);
    outcomes.add(structuredClone(worker.take()));
  }
  assert.match(
    found()[0]?.message ?? "",
    /^200 of 200 blob downloads .*\(120 of them\): blob 29 at https:..s3 is archived/,
  );
});

test("a registry counts its own failures, and none of its clients' mistakes", async (t) => {
  const { env, clock, outcomes, pass, found } = createWorld();
  const sound = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
  await initialise(env, sound, { adminPassword: "test-password-1" });
  let broken = "";
  const unless = <T>(part: string, call: () => Promise<T>): Promise<T> =>
    broken === part ? Promise.reject(new IoError("io", `broken ${part}`)) : call();
  const memory = createMemoryBlobs(env);
  const layer = Buffer.alloc(8_000_000);
  async function* halves() {
    yield layer.subarray(0, 1_000);
    yield await unless("blobs", async () => layer.subarray(1_000));
  }
  const blobs = overriding(memory, {
    create: () => unless("blobs", () => memory.create()),
    body: () => ({ type: "stream", bytes: layer.length, open: async () => halves() }),
  });
  const store = overriding<Store>(sound, {
    snapshot: (...all) => unless("store", () => sound.snapshot(...all)),
  });
  const times = { uploadExpiryMs: 3_600_000, graceMs: 3_600_000 };
  const options = {
    ...times,
    version: "1",
    externalUrl: null,
    auth: "password",
    instance: "a",
    hashWorkers: 0,
  } as const;
  const registry = createRegistry({ ...env, clock }, { store, blobs, outcomes }, options);
  await registry.ready();
  const server = createHttpServer(env, registry, { stallMs: 600_000 }).listen(0, "127.0.0.1");
  t.after(async () => {
    server.close().closeAllConnections();
    await registry.close();
    await sound.close();
  });
  await once(server, "listening");
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const as = (login: string) => ({ headers: { authorization: `Basic ${btoa(login)}` } });
  const admin = as("admin:test-password-1");
  const send = (path: string, init: RequestInit = admin) =>
    fetch(origin + path, init)
      .then((response) => response.text())
      .catch(() => "");
  const blob = `/v2/library/app/blobs/${computeDigest(layer)}`;
  const upload = (body: Buffer) =>
    send(`/v2/library/app/blobs/uploads/?digest=${computeDigest(layer)}`, {
      ...admin,
      method: "POST",
      body,
    });
  const token = "/service/token?service=harbor-registry";
  async function repeat(requests: () => Promise<unknown>): Promise<string> {
    for (let round = 0; round < 6; round += 1) {
      pass(5);
      await requests();
    }
    return found()
      .map(({ object, message }) => `${object}: ${message}`)
      .sort()
      .join("\n");
  }
  await upload(layer);

  const afterMistakes = await repeat(async () => {
    const [download] = await once(get(origin + blob, admin), "response");
    assert.equal(download.statusCode, 200);
    download.destroy();
    await send(token, as("robot$nobody:wrong"));
    await send("/v2/library/app/manifests/missing");
    await send("/v2/library/app/manifests/v1", { ...admin, method: "PUT", body: "{" });
    await upload(Buffer.from("another digest"));
  });
  assert.equal(afterMistakes, "");

  broken = "blobs";
  assert.match(
    await repeat(() => Promise.all([send(blob), upload(Buffer.of(1))])),
    /^pulls: .*broken blobs.\npushes: .*broken blobs.$/,
  );
  broken = "store";
  assert.match(await repeat(() => send(token, as("someone:password"))), /^logins: .*broken store/);
  const { failing } = JSON.parse(await send("/api/v2.0/system/connection", {}));
  assert.deepEqual(failing.sort(), ["logins", "pulls", "pushes"]);
  broken = "";
});

test("a store that stays closed to requests is a finding, unless its database is down", () =>
  withMeta({}, async ({ env, calm }) => {
    const closed = overriding(calm, {
      snapshot: () => Promise.reject(new IoError("unavailable", "being checked")),
    });
    const deps = { env, store: closed, database: calm };
    const monitor = createHealthMonitor(env.clock, bindChecks(deps, [storeNotReady]));
    async function nextRound(): Promise<string> {
      await env.clock.sleep(15_000);
      await monitor.refresh("due");
      return monitor.findings()[0]?.message ?? "";
    }
    assert.equal(await nextRound(), "");
    assert.match(await nextRound(), /cannot use it: being checked/);
    deps.database = closed;
    assert.equal(await nextRound(), "");
  }));
