// The findings of PD's leader in its metrics, and the check of a real port's certificate.

import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { bindChecks, runChecks } from "@sampan/env/health";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createHandlerTransport } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import {
  type ClusterCheckDeps,
  clusterChecks,
  readPeerCertificate,
  stateRequest,
} from "@sampan/kv/health";
import { createPlacementDriver } from "@sampan/kv/pd";
import { brpb, etcdserverpb } from "@sampan/kv/proto";
import { routes, serveRpc } from "@sampan/kv/rpc";
import { makeKeyPair } from "../http/testing/certificate.ts";
import { runPdHealth } from "./pd-health.ts";

test("only the leader exports findings, and not those that are muted", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const engine = createMemoryEngine(env, {});
  const open = () => world.drive(createPlacementDriver(env, { engine, clientUrls: [] }));
  let pd: Awaited<ReturnType<typeof open>> | null = await open();
  const stop = new AbortController();
  const running = runPdHealth(env, { identity: null, leader: async () => pd }, stop.signal);
  const countAfter = async (ms: number) => {
    await world.runUntil(world.nowMs() + ms);
    const labels = { check: "kv-region-no-leader", severity: "warning" };
    return world.main.metrics.value("sampan_health_findings", labels);
  };
  equal(await countAfter(30_000), 1);

  const body = JSON.stringify({
    check: "kv-region-no-leader",
    severity: "warning",
    seconds: 60,
    reason: "new",
    actor: "ann",
  });
  await world.drive(pd.page({ method: "POST", path: "/pd/api/v1/health/mutes", body }));
  pd = await open();
  equal(await countAfter(30_000), null, "a mute outlasts a restart");
  equal(await countAfter(60_000), 1);
  pd = null;
  equal(await countAfter(30_000), null);
  stop.abort();
  await world.drive(running);
});

test("only the leader exports the lag of a log backup", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const engine = createMemoryEngine(env, {});
  const pd = await world.drive(createPlacementDriver(env, { engine, clientUrls: [] }));
  await world.drive(pd.register({ id: 1, address: "store:20160", statusAddress: "", labels: {} }));
  const served = routes(etcdserverpb.KV, pd.handlers.KV);
  const etcd = createHandlerTransport(() => served)
    .connect("pd")
    .client(etcdserverpb.KV);
  const task = { name: "pitr", startTs: await world.drive(pd.timestamp()) };
  const key = Buffer.from("/tidb/br-stream/info/pitr");
  await world.drive(etcd.Put({ key, value: brpb.StreamBackupTaskInfo.encode(task) }));
  let leader: typeof pd | null = pd;
  const stop = new AbortController();
  const running = runPdHealth(env, { identity: null, leader: async () => leader }, stop.signal);
  const lagAfter = async (ms: number) => {
    await world.runUntil(world.nowMs() + ms);
    return world.main.metrics.value("sampan_kv_log_backup_lag_seconds", {
      kind: "br",
      name: "pitr",
    });
  };
  equal(Math.round(((await lagAfter(610_000)) ?? 0) / 60), 10);
  leader = null;
  equal(await lagAfter(30_000), null);
  stop.abort();
  await world.drive(running);
});

test("a node's certificate is a finding from two weeks before its end until it is replaced", async (t) => {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const validUntil = (year: number) => ({
    ...makeKeyPair({ name: "pd", years: [2020, year] }),
    clientAuthorities: null,
  });
  const server = await serveRpc(env, [], { host: "127.0.0.1", port: 0 }, { tls: validUntil(2022) });
  t.after(() => server.drain(0));
  const clientUrls = [`https://127.0.0.1:${server.port}`];
  const pd = await createPlacementDriver(env, { engine: createMemoryEngine(env, {}), clientUrls });
  async function severitiesOn(date: string): Promise<string[]> {
    const deps: ClusterCheckDeps = {
      clock: { now: () => Date.parse(date) },
      state: async () => JSON.parse((await pd.page(stateRequest)).body),
      certificateOf: (address) => readPeerCertificate(env.clock, address, {}),
    };
    const found = await runChecks(env.clock, bindChecks(deps, clusterChecks));
    return found.flatMap(({ check, severity }) =>
      check === "kv-certificate-expiry" ? severity : [],
    );
  }
  deepEqual(await severitiesOn("2021-12-01"), []);
  deepEqual(await severitiesOn("2021-12-25"), ["warning"]);
  deepEqual(await severitiesOn("2022-02-01"), ["error"]);
  server.replaceIdentity(validUntil(2030));
  deepEqual(await severitiesOn("2022-02-01"), []);
});
