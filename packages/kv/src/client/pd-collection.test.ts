// PD collects old versions by itself, and never those that a reader or another program may need.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { GcRun, GcStatus } from "../core/collection.ts";
import { barrierIdOf, composeTimestamp, physicalMs } from "../core/index.ts";
import { createMemoryEngine } from "../engine/memory.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { gcOwnerKey, gcProgressKey } from "../pd/records.ts";
import { etcdserverpb, pdpb } from "../proto/index.ts";
import { Tikv } from "../proto/tikvpb.ts";
import { type KvClient, openClient } from "./client.ts";
import { createLockCleaner } from "./stale/lock-cleaner.ts";
import { createHandlerTransport } from "./testing/handler-transport.ts";
import { openNode, type TestNode } from "./testing/node.ts";

const minute = 60_000;
const hour = 60 * minute;
const life = 20 * minute;
const endpoints = ["pd.test:2379"];
const tidbKey = { key: Buffer.from("/tidb/ddl/global_schema_version") };

class World {
  readonly simulated = createSimulatedWorld(1);
  /** How far the node's wall clock is ahead. */
  leapMs = 0;
  client!: KvClient;
  #node: TestNode | null = null;
  #stop = async (): Promise<void> => undefined;
  readonly #engine = createMemoryEngine(this.simulated.env, {});
  readonly #transport = createHandlerTransport(
    (address) => (address === endpoints[0] ? this.#node?.pd : this.#node?.store) ?? null,
  );
  readonly pd = this.#transport.connect("pd.test:2379").client(pdpb.PD);
  readonly etcd = this.#transport.connect("pd.test:2379").client(etcdserverpb.KV);
  readonly tikv = this.#transport.connect("store.test:20160").client(Tikv);

  get header() {
    return { clusterId: this.client.clusterId };
  }

  async start(): Promise<void> {
    const { clock } = this.simulated.env;
    const now = { value: () => clock.now() + this.leapMs };
    const env: Env = { ...this.simulated.env, clock: Object.create(clock, { now }) };
    const node = await openNode(
      env,
      { engine: this.#engine },
      { apiVersion: "v1", gcLifeTimeMs: life },
    );
    await node.listenAt("pd.test:2379", "store.test:20160");
    this.#node = node;
    const stop = new AbortController();
    const cleaner = createLockCleaner(env, this.#transport, { endpoints, apiVersion: "v1" });
    const running = node.run(stop.signal, cleaner);
    this.client = await this.connect();
    this.#stop = async () => {
      await this.client.close();
      stop.abort();
      await running;
      await node.close();
    };
  }

  stop(): Promise<void> {
    return this.#stop();
  }

  connect(env = this.simulated.env): Promise<KvClient> {
    return openClient(env, { transport: this.#transport }, { endpoints });
  }

  /** Restarts without the records that release 0.6.0 lacks. */
  async upgrade(): Promise<void> {
    await this.stop();
    const batch = createWriteBatch();
    for (const key of [gcOwnerKey, gcProgressKey]) batch.delete("raft", key);
    await this.#engine.write(batch, { sync: true });
    await this.start();
  }

  pass(ms: number): Promise<void> {
    return this.simulated.env.clock.sleep(ms);
  }

  async put(value: string): Promise<void> {
    const transaction = await this.client.begin();
    transaction.put("k", value);
    await transaction.commit();
  }

  async ago(ms: number): Promise<bigint> {
    return composeTimestamp(physicalMs(await this.client.timestamp()) - ms, 0);
  }

  async hold(id: string, safePoint: bigint, ttl: bigint): Promise<void> {
    await this.pd.UpdateServiceGCSafePoint({
      header: this.header,
      serviceId: Buffer.from(id),
      safePoint,
      ttl,
    });
  }

  async status(): Promise<GcStatus> {
    return (await this.client.status()).gc as GcStatus;
  }

  async assertKeeps(ms: number): Promise<void> {
    const ageMs =
      physicalMs(await this.client.timestamp()) - physicalMs(await this.client.safePoint());
    assert.ok(
      ageMs >= ms && ageMs <= ms + 3 * minute,
      `the safe point is ${ageMs / minute} minutes old`,
    );
  }

  async run(options: object = {}): Promise<Partial<GcRun> & { readonly error?: string }> {
    const request = { method: "POST", path: "/pd/api/v1/gc/run", body: JSON.stringify(options) };
    return JSON.parse((await this.#node?.page(request))?.body ?? "");
  }
}

function scenario(name: string, body: (world: World) => Promise<void>): void {
  test(name, async () => {
    const world = new World();
    const run = async (): Promise<void> => {
      await world.start();
      await body(world);
      await world.stop();
    };
    await world.simulated.drive(run());
  });
}

scenario("PD keeps one life time, and the stores delete the rest", async (world) => {
  for (const value of ["1", "2", "3"]) await world.put(value);
  const dying = world.simulated.process("dies");
  const context = await world.pd.GetRegion({ header: world.header, regionKey: Buffer.from("l") });
  const key = Buffer.from("l");
  const startVersion = await (await world.connect(dying.env)).timestamp();
  dying.kill();
  const { errors } = await world.tikv.KvPrewrite({
    context: {
      regionId: context.region?.id ?? 0n,
      regionEpoch: context.region?.regionEpoch ?? null,
      peer: context.leader,
    },
    mutations: [{ key, value: key }],
    primaryLock: key,
    startVersion,
    lockTtl: BigInt(life + 10 * minute),
  });
  assert.deepEqual(errors, []);
  await world.pass(life - minute);
  assert.deepEqual(
    [await world.client.safePoint(), (await world.status()).pause],
    [0n, "first-period"],
  );
  await world.pass(6 * minute);
  await world.assertKeeps(life);
  assert.ok(
    ((await world.status()).gcSafePointMs ?? 0) <= physicalMs(startVersion),
    "the lock holds GC",
  );
  await world.pass(10 * minute);
  const { safePointMs } = await world.status();
  await world.pass(99_000);
  const { gcSafePointMs } = await world.status();
  assert.ok(
    gcSafePointMs !== null && safePointMs !== null && gcSafePointMs > physicalMs(startVersion),
  );
  assert.ok(gcSafePointMs <= safePointMs, "clients have noticed the safe point");
  assert.equal((await world.client.history("l")).lock, null);
  assert.equal((await world.client.history("k")).versions.length, 1);
});

scenario("time in which the node was stopped does not age the history", async (world) => {
  await world.pass(15 * minute);
  const written = await world.client.timestamp();
  await world.stop();
  await world.pass(7 * 24 * hour);
  await world.start();
  await world.pass(15 * minute);
  const safePoint = await world.client.safePoint();
  assert.ok(safePoint > 0n && safePoint < written);
  await world.pass(10 * minute);
  await world.assertKeeps(life);
});

scenario(
  "a clock that leaps ahead pauses GC, and deletes nothing early once it is corrected",
  async (world) => {
    await world.pass(life + 3 * minute);
    const recent = await world.ago(2 * minute);
    world.leapMs = 365 * 24 * hour;
    const before = await world.client.safePoint();
    await world.pass(5 * minute);
    assert.deepEqual(
      [await world.client.safePoint(), (await world.status()).pause],
      [before, "clock"],
    );
    assert.match((await world.run({ keepMs: 10 * minute })).error ?? "", /clock has leapt/);
    world.leapMs = 0;
    await world.pass(5 * minute);
    const after = await world.client.safePoint();
    assert.ok(after > before && after < recent);
  },
);

scenario(
  "PD leaves GC to another program, also once that stops, until it is taken over",
  async (world) => {
    await world.pd.UpdateGCSafePoint({ header: world.header, safePoint: 0n });
    await world.pass(life + 3 * minute);
    await world.assertKeeps(life);
    // The first request of a program that keeps a day is below PD's safe point.
    await world.pd.AdvanceTxnSafePoint({
      header: world.header,
      target: await world.ago(24 * hour),
    });
    const before = await world.client.safePoint();
    await world.stop();
    await world.start();
    await world.pass(life + 3 * minute);
    assert.equal(await world.client.safePoint(), before);
    assert.match(
      (await world.run({ keepMs: 10 * minute, force: true })).error ?? "",
      /another program.*--take-over/,
    );
    assert.equal((await world.run({ takeOver: true })).pause, "first-period");
    await world.pass(life + 2 * minute);
    await world.assertKeeps(life);
  },
);

scenario(
  "a TiDB manages GC before its first round, and cannot be displaced while it runs",
  async (world) => {
    const server = { key: Buffer.from("/tidb/server/info/1") };
    for (const key of [tidbKey, server]) await world.etcd.Put(key);
    await world.pass(life + 3 * minute);
    const takeOver = { takeOver: true, force: true, keepMs: 10 * minute };
    assert.match((await world.run(takeOver)).error ?? "", /^TiDB manages GC, by/);
    await world.etcd.DeleteRange(server);
    assert.match((await world.run({ keepMs: 10 * minute })).error ?? "", /none is running/);
    assert.equal(await world.client.safePoint(), 0n);
    assert.equal((await world.run(takeOver)).hasAdvanced, true);
    await world.assertKeeps(10 * minute);
  },
);

scenario(
  "PD continues after a registry of 0.6.0, one life time after the upgrade",
  async (world) => {
    const round = async (ttl = 900n) => {
      const target = await world.ago(11 * minute);
      await world.hold("sampan-gc-660s", target, ttl);
      await world.pd.AdvanceTxnSafePoint({ header: world.header, target });
    };
    await world.pass(life);
    // The registry's service safe point has expired, and 0.6.0 would not have deleted it.
    await round(1n);
    await world.pass(2_000);
    await world.upgrade();
    assert.equal((await world.status()).pause, "first-period");
    await round();
    await world.pass(life + 3 * minute);
    await world.assertKeeps(life);
  },
);

scenario(
  "a safe point of unknown origin is left alone, until a registry hands GC over",
  async (world) => {
    await world.pd.UpdateGCSafePoint({
      header: world.header,
      safePoint: await world.ago(180 * minute),
    });
    // This is a registry of 0.6.0 whose GC is off.
    await world.hold("sampan-gc-660s", await world.ago(11 * minute), 900n);
    await world.upgrade();
    for (const [gcLifeTimeMs, pause] of [
      [null, "other-program"],
      [180 * minute, "first-period"],
    ] as const) {
      const stop = new AbortController();
      const running = world.client.store().run(stop.signal, { gcLifeTimeMs });
      await world.pass(5 * minute);
      assert.equal((await world.status()).pause, pause);
      stop.abort();
      await running;
    }
  },
);

scenario(
  "a registry does not shorten the history, and a longer life time outlasts it",
  async (world) => {
    const runRegistry = async (gcLifeTimeMs: number, forMs: number) => {
      const stop = new AbortController();
      const running = world.client.store().run(stop.signal, { gcLifeTimeMs });
      await world.pass(forMs);
      stop.abort();
      await running;
    };
    await runRegistry(11 * minute, life + 5 * minute);
    await world.assertKeeps(life);
    await runRegistry(24 * hour, 3 * minute);
    const before = await world.client.safePoint();
    await world.pass(life);
    assert.deepEqual(
      [await world.client.safePoint(), (await world.status()).lifeTimeMs],
      [before, 24 * hour],
    );
  },
);

scenario("an open transaction holds GC back until it ends", async (world) => {
  await world.put("1");
  const transaction = await world.client.begin();
  await world.put("2");
  await world.pass(life + 5 * minute);
  assert.match(
    (await world.run({ keepMs: minute, force: true })).limitedBy ?? "",
    /client's transaction/,
  );
  assert.equal(`${await transaction.get("k")}`, "1");
  await transaction.rollback();
  await world.pass(2 * minute);
  await world.assertKeeps(life);
});

scenario("PD waits for one life time after a restore", async (world) => {
  await world.pass(life + 3 * minute);
  const barrier = { header: world.header, barrierId: barrierIdOf({ backupId: "b", records: 0 }) };
  await world.pd.SetGCBarrier({ ...barrier, barrierTs: await world.ago(0), ttlSeconds: 60n });
  assert.match((await world.run({ keepMs: 10 * minute, force: true })).error ?? "", /restore/);
  await world.pd.DeleteGCBarrier(barrier);
  const before = await world.client.safePoint();
  await world.pass(life - minute);
  assert.equal(await world.client.safePoint(), before);
  await world.pass(3 * minute);
  await world.assertKeeps(life);
});

scenario(
  "a run on request checks its options, and names the service that holds it back",
  async (world) => {
    await world.pass(5 * minute);
    for (const options of [
      { keepMs: 9 * minute },
      { keepMs: 0, force: true },
      { keepMs: "1h" },
      { keep: 1 },
    ]) {
      assert.match((await world.run(options)).error ?? "", /must be/);
    }
    assert.match((await world.run()).limitedBy ?? "", /starts to collect in 15m/);
    await world.hold("sampan-backup-1", await world.ago(30 * minute), 600n);
    assert.match(
      (await world.run({ keepMs: 15 * minute })).limitedBy ?? "",
      /a backup .*sampan-backup-1/,
    );
    await world.assertKeeps(30 * minute);
  },
);
