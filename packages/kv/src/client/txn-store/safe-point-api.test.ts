// Garbage collection shares a cluster with other programs, on a current PD and on one before PD 9.

import assert from "node:assert/strict";
import { test } from "node:test";
import { physicalMs } from "../../core/index.ts";
import { pdpb } from "../../proto/index.ts";
import { openClient } from "../client.ts";
import { CallFailed } from "../testing/handler-transport.ts";
import { type SimulatedCluster, withSimulatedCluster } from "../testing/simulated-cluster.ts";
import { type Transport, unimplemented } from "../transport.ts";
import type { ClusterStore } from "./cluster-store.ts";

const minute = 60_000;
const savedKey = "/tidb/store/gcworker/saved_safe_point";

/** Runs GC in each store, with its life time, for a while. */
async function collectFor(
  cluster: SimulatedCluster,
  ms: number,
  collectors: readonly (readonly [ClusterStore, number | null])[],
): Promise<void> {
  const stop = new AbortController();
  const running = collectors.map(([store, gcLifeTimeMs]) =>
    store.run(stop.signal, { gcLifeTimeMs }),
  );
  await cluster.pass(ms);
  stop.abort();
  await Promise.all(running);
  assert.deepEqual(
    cluster.world.lines.filter(({ level }) => level === "warn"),
    [],
  );
}

/** Opens a client that sees the GC calls of PD 8.5, which keeps their state in etcd. */
async function connectToOldPd({ client, transport, world }: SimulatedCluster) {
  const folder = `/pd/${client.clusterId}/gc/safe_point/service/`;
  const etcd = new Map<string, string>();
  const state = { gc: 0n, firstSavedMs: 0, firstAdvancedMs: 0 };
  const { clock } = world.env;
  const setService = (id: string, safePoint: bigint, ttl: bigint) => {
    const expiry = BigInt(Math.floor(clock.now() / 1000)) + ttl;
    if (ttl <= 0n) etcd.delete(folder + id);
    else
      etcd.set(
        folder + id,
        `{"service_id":"${id}","expired_at":${expiry},"safe_point":${safePoint}}`,
      );
  };
  setService("gc_worker", 0n, 2n ** 62n);
  const absent = () => Promise.reject(new CallFailed(unimplemented, "unknown method"));
  const calls = {
    GetGCState: absent,
    AdvanceTxnSafePoint: absent,
    AdvanceGCSafePoint: absent,
    GetGCSafePoint: async () => ({ header: null, safePoint: state.gc }),
    UpdateGCSafePoint: async ({ safePoint }: { safePoint: bigint }) => {
      state.firstAdvancedMs ||= clock.now();
      if (safePoint > state.gc) state.gc = safePoint;
      return { header: null };
    },
    UpdateServiceGCSafePoint: async (asked: {
      serviceId: Buffer;
      safePoint: bigint;
      ttl: bigint;
    }) => {
      assert.match(String(asked.serviceId), /^sampan-/);
      setService(String(asked.serviceId), asked.safePoint, asked.ttl);
      return { header: null };
    },
    Put: async ({ key, value }: { key: Buffer; value: Buffer }) => {
      state.firstSavedMs ||= clock.now();
      etcd.set(String(key), String(value));
    },
    Range: async ({ key, rangeEnd }: { key: Buffer; rangeEnd?: Buffer }) => ({
      kvs: [...etcd]
        .filter(([name]) => name >= String(key) && name < String(rangeEnd ?? `${key}\0`))
        .map(([name, value]) => ({ key: Buffer.from(name), value: Buffer.from(value) })),
    }),
  };
  const old: Transport = {
    connect(address) {
      const connection = transport.connect(address);
      return { ...connection, client: (service) => ({ ...connection.client(service), ...calls }) };
    },
  };
  const opened = await openClient(world.env, { transport: old }, { endpoints: ["pd.test:2379"] });
  return { client: opened, etcd, state, setService };
}

test("before PD 9: the safe point is saved for clients first, and stops at other services", () =>
  withSimulatedCluster({}, async (cluster) => {
    const { client, etcd, setService, state } = await connectToOldPd(cluster);
    const store = client.store();
    const collect = (ms: number) => collectFor(cluster, ms, [[store, 11 * minute]]);
    const held = await client.timestamp();
    setService("expired", 1n, 1n);
    setService("ticdc", held, 86_400n);
    await cluster.pass(5 * minute);
    const snapshot = await store.longSnapshot();
    await collect(25 * minute);
    assert.deepEqual([etcd.get(savedKey), state.gc], [`${held}`, held]);
    assert.ok(state.firstAdvancedMs - state.firstSavedMs >= 100_000);

    setService("ticdc", 0n, 0n);
    await collect(5 * minute);
    assert.deepEqual([state.gc, await client.safePoint()], [snapshot.startTs, snapshot.startTs]);
    snapshot.release();

    const tidb = snapshot.startTs + 1n;
    setService("gc_worker", tidb, 2n ** 62n);
    await collect(10 * minute);
    assert.deepEqual([etcd.get(savedKey), state.gc], [`${tidb}`, tidb]);
    await store.close();
    await client.close();
  }));

test("of several life times, the longest wins", () =>
  withSimulatedCluster({}, async (cluster) => {
    const { client } = cluster;
    await collectFor(cluster, 5 * minute, [[client.store(), 11 * minute]]);
    await collectFor(cluster, 45 * minute, [
      [client.store(), 11 * minute],
      [client.store(), 30 * minute],
    ]);
    const ageMs = physicalMs(await client.timestamp()) - physicalMs(await client.safePoint());
    assert.ok(ageMs >= 30 * minute && ageMs < 37 * minute, `${ageMs} ms`);
  }));

test("with GC off the safe point stays, and another collector spares recent snapshots", () =>
  withSimulatedCluster({}, async (cluster) => {
    const { client, transport } = cluster;
    await collectFor(cluster, 20 * minute, [[client.store(), null]]);
    assert.equal(await client.safePoint(), 0n);
    const target = await client.timestamp();
    const pd = transport.connect("pd.test:2379").client(pdpb.PD);
    const header = { clusterId: client.clusterId };
    const { newTxnSafePoint } = await pd.AdvanceTxnSafePoint({ header, target });
    const ageMs = physicalMs(target) - physicalMs(newTxnSafePoint);
    assert.ok(ageMs >= 11 * minute && ageMs < 13 * minute, `${ageMs} ms`);
  }));
