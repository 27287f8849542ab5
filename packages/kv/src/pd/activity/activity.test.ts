// PD's heat map, history and moves, from the reports of imaginary stores.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateSync } from "node:zlib";
import type { HistoryView } from "@sampan/env/history";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { encodeRegionKey, noFlow, noStats, type Region } from "../../core/index.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { withWrites } from "../../engine/with-writes.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { HeatMapReply, MovesReply } from "../../health/activity-replies.ts";
import type { ClusterState } from "../../health/cluster-state.ts";
import { createPlacementDriver } from "../pd.ts";
import { factsKey, heatPrefix, readRecords, recordKey } from "../records.ts";
import { page } from "../testing/page.ts";
import { chain, region } from "../testing/pd-world.ts";
import { columnBytesMax, HeatColumns } from "./heat-columns.ts";
import { keyspacesOfRanges } from "./range-keyspaces.ts";
import { readableKey } from "./readable-key.ts";

const disk = { capacity: 1n << 40n, available: 1n << 39n };

async function openCluster({ env }: ReturnType<typeof createSimulatedWorld>, replicas: number) {
  const data = createMemoryEngine(env, {});
  const writes: number[] = [];
  const engine = withWrites(data, (batch, options) => {
    writes.push(batch.encoded().length);
    return data.write(batch, options);
  });
  const start = async () => {
    const pd = await createPlacementDriver(env, {
      engine,
      clientUrls: [],
      placement: { replicas },
    });
    const stop = new AbortController();
    const running = pd.run(stop.signal);
    return { pd, stop: () => Promise.all([stop.abort(), running]) };
  };
  let current = await start();
  const up = new Set<number>();
  let beats = 0n;
  return {
    up,
    data,
    writes,
    stop: () => current.stop(),
    async start() {
      current = await start();
    },
    async join(...ids: number[]) {
      for (const id of ids) {
        await current.pd.register({ id, address: `s${id}:1`, statusAddress: "", labels: {} });
        up.add(id);
      }
    },
    /** `written` is in bytes per second. */
    report(one: Region, written = 0) {
      const write = { ...noFlow, bytes: 10 * written };
      const stats = { ...noStats, mebibytes: 1, kibibytes: 100, write };
      return current.pd.report([one], one.peers[0]?.storeId ?? 0, { term: 1, pending: [], stats });
    },
    /** Each store serves 50 requests a second, which take 2 ms, and of which one fails. */
    async pass(seconds: number) {
      for (let left = seconds; left > 0; left -= 2) {
        beats += 1n;
        const timed = { timedRequests: beats, timedMicroseconds: 2_000n * beats };
        const counts = {
          hasRequestCounts: true,
          requests: 100n * beats,
          failedRequests: 2n * beats,
        };
        for (const id of up) await current.pd.beat(id, { ...disk, ...counts, ...timed });
        await env.clock.sleep(2_000);
      }
    },
    call: (request: string, body?: unknown) => page(current.pd, request, body),
    read: async <Reply>(path: string) => (await page(current.pd, `GET ${path}`))[1] as Reply,
  };
}

type Cluster = Awaited<ReturnType<typeof openCluster>>;

function scenario(name: string, replicas: number, body: (cluster: Cluster) => Promise<void>): void {
  test(name, async () => {
    const world = createSimulatedWorld(1);
    const run = async () => {
      const cluster = await openCluster(world, replicas);
      await body(cluster).finally(cluster.stop);
    };
    await world.drive(run());
  });
}

const sum = (values: readonly number[] = []) => values.reduce((total, value) => total + value, 0);
const heatOf = (cluster: Cluster, span = "hour") =>
  cluster.read<HeatMapReply>(`activity/heat-map?figure=written_bytes&span=${span}`);

scenario("a hot region among many active ones keeps its own range", 1, async (cluster) => {
  await cluster.join(1);
  for (const each of chain(1_500, 1)) await cluster.report(each, each.id === 700 ? 5_000 : 10);
  await cluster.pass(22);
  for (const span of ["hour", "day"]) {
    const { columns, hottest, ranges } = await heatOf(cluster, span);
    assert.ok(ranges.length <= 128);
    assert.equal(hottest[0]?.peak, 5_000);
    assert.deepEqual(ranges[hottest[0]?.range ?? -1], {
      start_key: { text: "100699" },
      end_key: { text: "100700" },
      region_ids: [700],
      more_regions: false,
      leader_stores: [1],
    });
    const total = sum(columns.findLast((column) => column.length > 0));
    assert.ok(Math.abs(total - 19_990) < 100, `${total}`);
  }
  assert.equal((await cluster.call("GET activity/heat-map?figure=keys"))[0], 400);
  assert.equal((await cluster.call("GET activity/heat-map?span=month"))[0], 400);
});

scenario("light regions are sampled beyond a limit, and no traffic is lost", 1, async (cluster) => {
  await cluster.join(1);
  for (const each of chain(6_000, 1)) await cluster.report(each, each.id === 5_900 ? 9_000 : 10);
  await cluster.pass(12);
  const { columns, hottest, ranges } = await heatOf(cluster);
  assert.deepEqual(ranges[hottest[0]?.range ?? -1]?.region_ids, [5_900]);
  assert.ok(Math.abs((hottest[0]?.peak ?? 0) - 9_000) < 50);
  assert.ok(Math.abs(sum(columns.findLast((column) => column.length > 0)) - 68_990) < 300);
});

scenario("heat records of another format do not stop PD", 1, async (cluster) => {
  await cluster.stop();
  const index = Math.floor(Date.parse((await heatOf(cluster)).start_time) / 60_000) + 59;
  const column = { index, samples: 1, axis: [{}], values: ["a", "b", "c", "d"] };
  const batch = createWriteBatch();
  batch.put("raft", recordKey(heatPrefix, BigInt(index % 60)), deflateSync(JSON.stringify(column)));
  batch.put("raft", Buffer.concat([heatPrefix, Buffer.of(1)]), Buffer.of(0));
  await cluster.data.write(batch, { sync: true });
  await cluster.start();
  await cluster.join(1);
  await cluster.report(region(1, "", null, 1), 800);
  await cluster.pass(12);
  assert.equal((await heatOf(cluster)).hottest[0]?.peak, 800);
});

scenario("traffic stays with its keys through a split and a merge", 1, async (cluster) => {
  await cluster.join(1);
  await cluster.report(region(1, "", "m", 1));
  await cluster.report(region(2, "m", null, 1), 800);
  await cluster.pass(130);
  await cluster.report(region(2, "m", "t", 2));
  await cluster.report(region(3, "t", null, 2), 600);
  await cluster.pass(130);
  await cluster.report(region(2, "m", null, 3));
  await cluster.pass(130);
  const { columns, hottest, ranges } = await heatOf(cluster);
  assert.deepEqual(
    ranges.map(({ region_ids, start_key }) => `${start_key.text} ${region_ids}`),
    [" 1", "m 2", "t 2"],
  );
  const shown = columns.map(String);
  for (const column of ["0,400,400", "0,0,600", "0,0,0"]) assert.ok(shown.includes(column), column);
  assert.deepEqual([hottest[0]?.range, hottest[0]?.latest], [2, 0]);
});

scenario("the history and the heat map survive a restart, with gaps", 1, async (cluster) => {
  await cluster.join(1);
  await cluster.report(region(1, "", null, 1), 800);
  await cluster.pass(70);
  await cluster.stop();
  await cluster.pass(140);
  await cluster.start();
  await cluster.report(region(1, "", null, 1), 300);
  await cluster.pass(40);
  // The last report of a store that is down does not go on counting.
  cluster.up.clear();
  await cluster.pass(140);
  const changes = <Value>(values: readonly Value[]) =>
    values.filter((value, at) => value !== values[at - 1]);
  assert.deepEqual(changes((await heatOf(cluster)).columns.map(String)), [
    "",
    "800",
    "",
    "300",
    "",
  ]);
  const { series } = await cluster.read<HistoryView>("activity/history?span=hour");
  const values = Object.fromEntries(series.map(({ name, values }) => [name, changes(values)]));
  assert.deepEqual(values["written"], [null, 800, null, 300, null]);
  assert.deepEqual(values["latency"], [null, 0.002, null, 0.002, null]);
  assert.deepEqual(values["space"], [null, 102_400, null, 102_400]);
  assert.ok(values["requests"]?.includes(50) && values["errors"]?.includes(1));
  assert.ok(Math.max(...cluster.writes) < 4_096);
});

function placed(one: Region, stores: readonly number[], confVersion = 1): Region {
  const peers = stores.map(
    (storeId) => ({ id: one.id * 10 + storeId, storeId, role: "voter" }) as const,
  );
  return { ...one, peers, epoch: { ...one.epoch, confVersion } };
}

scenario("a store's move has a time left only once it makes progress", 3, async (cluster) => {
  const all = chain(20, 1);
  const moves = async () => (await cluster.read<MovesReply>("activity/moves")).stores;
  await cluster.join(1, 2, 3);
  for (const each of all) await cluster.report(placed(each, [1, 2, 3]));
  await cluster.pass(2);
  assert.deepEqual(await moves(), []);
  await cluster.call("DELETE store/3");
  const removal = { store_id: 3, kind: "removing", left: 20, bytes_left: 20 * 102_400 };
  assert.deepEqual(await moves(), [{ ...removal, stores_needed: 1 }]);
  await cluster.join(4);
  await cluster.pass(60);
  assert.deepEqual(await moves(), [removal]);
  for (const each of all.slice(0, 10)) {
    await cluster.report(placed(each, [1, 2, 4], 2));
    await cluster.pass(2);
  }
  await cluster.call("POST schedulers", { name: "evict-leader-scheduler", store_id: 1 });
  const found = await moves();
  assert.deepEqual(
    found.map(({ kind, left, store_id }) => `${store_id} ${kind} ${left}`),
    ["1 evicting 20", "3 removing 10", "4 filling 6"],
  );
  assert.ok(Math.abs((found[1]?.seconds_left ?? 0) - 20) <= 5, `${found[1]?.seconds_left}`);
  assert.equal(found[0]?.stores_needed, undefined);
  for (const store_id of [2, 4])
    await cluster.call("POST schedulers", { name: "evict-leader-scheduler", store_id });
  assert.equal((await moves())[0]?.stores_needed, 1);
  for (const id of [2, 4]) await cluster.call(`DELETE schedulers/evict-leader-scheduler-${id}`);

  cluster.up.delete(2);
  cluster.up.delete(3);
  await cluster.pass(22);
  const { regions, stores } = await cluster.read<ClusterState>("health/state");
  assert.equal(regions.withoutQuorum, 10);
  assert.deepEqual(stores[0]?.totals, { regions: 20, leaders: 20, bytes: 20 * 102_400 });
  assert.equal(stores[0]?.isEvicted, true);
});

test("a column of long, random keys stays within its size, and a damaged one is a gap", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const engine = createMemoryEngine(env, {});
  const columns = new HeatColumns(engine);
  const key = () => String.fromCharCode(...Array.from({ length: 512 }, () => env.random.int(256)));
  const axis = ["", ...Array.from({ length: 200 }, key).sort()];
  columns.add(60_000, { axis, values: axis.flatMap(() => [1, 0, 0, 0]) });
  assert.equal(sum(Array.from(columns.get("hour", 1)?.values ?? [])), 201);
  assert.equal(columns.get("hour", 61), null);
  const reload = async () => {
    await columns.save();
    const [first, second] = await readRecords(engine, heatPrefix);
    assert.ok(first && second && first.value.length <= columnBytesMax);
    const batch = createWriteBatch();
    batch.put("raft", first.key, first.value.subarray(1));
    await engine.write(batch, { sync: true });
    await columns.load();
  };
  await world.drive(reload());
  assert.deepEqual([columns.get("hour", 1), columns.get("day", 0)?.samples], [null, 1]);
});

scenario("a key has the name of its keyspace, if PD knows it", 1, async (cluster) => {
  await cluster.stop();
  const batch = createWriteBatch();
  batch.put("raft", factsKey, Buffer.from('{"apiVersion":"v2"}'));
  await cluster.data.write(batch, { sync: true });
  await cluster.start();
  await cluster.join(1);
  const encoded = (key: string) =>
    Buffer.from(encodeRegionKey("memcomparable", Buffer.from(key, "latin1")));
  const keys = [Buffer.alloc(0), encoded("r\0\0\x07a"), encoded("x\0\0\0b")];
  for (const [at, startKey] of keys.entries()) {
    const bounds = { startKey, endKey: keys[at + 1] ?? null };
    await cluster.report({ ...region(at + 1, "", null, 1), ...bounds }, 10 ** (at + 1));
  }
  await cluster.pass(22);
  assert.deepEqual(
    (await heatOf(cluster)).ranges.map(({ start_key }) => start_key),
    [
      { text: "" },
      { text: "a", keyspace_id: 7, raw: true },
      { text: "b", keyspace_id: 0, keyspace: "DEFAULT" },
    ],
  );
  assert.deepEqual((await heatOf(cluster)).ranges[0]?.keyspaces, [
    { id: 0, name: "DEFAULT", raw: true },
  ]);
});

test("a range lists the parts of keyspaces that it overlaps, up to a limit", () => {
  const keyspaces = [..."abcdefgh"].map((name, id) => ({ id, name }));
  const starts = ["r\0\0\x07k", "x\0\0\x01", "x\0\0\x01k", "x\0\0\x03k"].map((key) =>
    Buffer.from(encodeRegionKey("memcomparable", Buffer.from(key, "latin1"))),
  );
  assert.deepEqual(
    keyspacesOfRanges([Buffer.alloc(0), ...starts], keyspaces).map(
      ({ keyspaces, more_keyspaces }) =>
        keyspaces.map(({ name, raw }) => (raw ? name.toUpperCase() : name)).join("") +
        (more_keyspaces ? "+" : ""),
    ),
    ["ABCDEF+", "Ha", "b", "bcd", "defgh"],
  );
});

test("keys are decoded, escaped and cut", () => {
  const read = (key: string, apiVersion: "v1" | "v2" = "v1") => {
    const encoded = encodeRegionKey("memcomparable", Buffer.from(key, "latin1"));
    return readableKey(Buffer.from(encoded), { apiVersion, mode: "transactional" });
  };
  const id = (value: string) => `\x80\0\0\0\0\0\0${value}`;
  assert.deepEqual(read("a\\\n\xff<b>"), { text: "a\\x5c\\x0a\\xff<b>" });
  assert.deepEqual(read("x\0\0\x07user", "v2"), { text: "user", keyspace_id: 7 });
  assert.equal(read("k".repeat(500)).text, `${"k".repeat(160)}…`);
  const row = read(`t${id("\x2a")}_r${id("\x05")}`);
  assert.deepEqual([row.table_id, row.row_id, row.index_id], ["42", "5", undefined]);
  assert.equal(read(`t${id("\x2a")}_i${id("\x02")}abc`).index_id, "2");
  const raw = readableKey(Buffer.from("12345678\xf7", "latin1"), { apiVersion: "v1", mode: "raw" });
  assert.deepEqual(raw, { text: "12345678\\xf7" });
});
