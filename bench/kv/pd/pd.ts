// Three PD members with many regions on light stores: idle, listing, through a failover, and rebuilt.

import { setMaxListeners } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { freeAddress } from "@sampan/env/testing/ports";
import { loadWindowMs, type Region } from "@sampan/kv/core";
import { waitFor } from "#harness/wait";
import { chooseAddresses } from "../../contenders/sampan-kv-cluster.ts";
import { type BenchOptions, BenchRefusal, type Row, row } from "../../harness/result.ts";
import { Layout, replicaCount, splitParts } from "./layout.ts";
import {
  type LightOptions,
  type LightStore,
  startLightStore,
  startOffering,
  type Tasks,
} from "./light-store.ts";
import { Members, memberCount } from "./members.ts";

const settleMs = 15_000;
const idleMs = 30_000;
const megabytesMax = 2 ** 32 / 1e6;
const patiently = { timeoutMs: 600_000, pollMs: 250, retryErrors: true };
const pages = [
  "stores",
  "health/state",
  "stats/region",
  "regions/size",
  "config/rules/status",
  "regions",
];

const consolePaths = [
  "health/state",
  "activity/moves",
  "activity/heat-map?span=hour",
  "activity/heat-map?span=day",
  "activity/history?span=month",
];
const activeEvery = 100;

interface Site {
  readonly env: Env;
  readonly tasks: Tasks;
  readonly trafficSeconds: number;
  readonly layout: Layout;
  readonly members: Members;
  readonly stores: readonly LightOptions[];
  note(work: string, unit: string, figure: number, target?: number): void;
}

export async function benchKvPd(options: BenchOptions): Promise<Row[]> {
  if (options.stores < replicaCount)
    throw new BenchRefusal(`--stores must be at least ${replicaCount}`);
  const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
  const layout = new Layout(options.regions, options.stores);
  const rows: Row[] = [];
  const note: Site["note"] = (work, unit, figure, target) => {
    const peer = target === undefined ? null : { name: "target", figures: [target] };
    rows.push(row({ work, unit, better: "less", bar: 1, rounds: 1 }, [figure], peer));
    console.error(`${work}: ${figure.toFixed(1)} ${unit}`);
  };
  for (const [name, measure] of Object.entries({ service, rebuild, console: consolePages })) {
    if (!name.includes(options.only)) continue;
    const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
    const members = new Members(await chooseAddresses(memberCount + 1), directory);
    const stopping = new AbortController();
    const { signal } = stopping;
    setMaxListeners(0, signal);
    try {
      await members.start();
      const tasks = { running: 0, done: 0, duePerSecond: 0 };
      const stores: LightOptions[] = [];
      for (let id = 1; id <= layout.stores; id++) {
        stores.push({
          id,
          address: await freeAddress(),
          endpoints: members.endpoints,
          layout,
          signal,
          tasks,
        });
      }
      await measure({
        env,
        layout,
        members,
        note,
        stores,
        tasks,
        trafficSeconds: options.trafficSeconds,
      });
    } catch (error) {
      console.error(members.logs);
      throw error;
    } finally {
      stopping.abort();
      await members.stop();
      rmSync(directory, { recursive: true });
    }
  }
  return rows;
}

async function service(site: Site): Promise<void> {
  const { env, layout, members, note, tasks } = site;
  const stores = await Promise.all(site.stores.map((options) => startLightStore(env, options)));
  const leader = await members.leader();
  note(
    `splitting into ${layout.regions} regions on ${layout.stores} stores`,
    "s",
    await seconds(() => fill(site, stores)),
  );
  for (const store of stores) await store.sendSafeRanges();
  for (const store of stores) store.startPeriodicCalls();
  await sleep(settleMs);
  // A store whose ranges PD has dropped during a slow set-up sends them again.
  await waitFor("the safe ranges", () => stores.every((store) => store.isSettled()), patiently);
  tasks.done = 0;
  const cpuSeconds = leader.cpuSeconds();
  const idleSeconds = await seconds(() => sleep(idleMs));
  note("idle leader", "% of a core", (100 * (leader.cpuSeconds() - cpuSeconds)) / idleSeconds, 25);
  note(
    "periodic calls that the stores had no time for",
    "%",
    Math.max(0, 100 - (100 * tasks.done) / tasks.duePerSecond / idleSeconds),
  );
  for (const path of pages) {
    note(
      `GET ${path}`,
      "s",
      await seconds(async () => (await members.fetch(path)).body?.pipeTo(new WritableStream())),
    );
  }
  note("peak memory of a member", "MB", members.peakMegabytes, megabytesMax);
  await expectLeader(members, leader.name);

  members.kill(leader);
  const timestamp = () => waitFor("a timestamp", () => stores[0]?.placement.timestamp(), patiently);
  note("first timestamp after the leader is killed", "s", await seconds(timestamp), 10);
  const heir = await members.leader();
  let slowest = 0;
  const isReported = async (): Promise<boolean> => {
    slowest = Math.max(slowest, await seconds(timestamp));
    return !(await (await members.fetch("stores")).text()).includes("unreported_region_count");
  };
  note(
    "until all regions are reported again",
    "s",
    await seconds(() => waitFor("all reports", isReported, patiently)),
  );
  note("slowest timestamp meanwhile", "s", slowest);
  note("a new member catches up", "s", await seconds(() => members.join()));
  note("peak memory of a member after the failover", "MB", members.peakMegabytes, megabytesMax);
  await expectLeader(members, heir.name);
}

/** Measures what the store's pages read from PD, while one region in a hundred has traffic. */
async function consolePages(site: Site): Promise<void> {
  const { env, layout, members, note } = site;
  const stores = await Promise.all(site.stores.map((options) => startLightStore(env, options)));
  await fill(site, stores);
  const leader = await members.leader();
  console.error(`PD's pages are at ${members.statusUrl}`);
  const cpuSeconds = leader.cpuSeconds();
  const windows = (1_000 * site.trafficSeconds) / loadWindowMs;
  const tookSeconds = await seconds(async () => {
    for (let window = 0; window < windows; window++) {
      for (let at = 0; at < layout.regions; at += activeEvery) {
        const isHot = at === activeEvery * Math.floor(layout.regions / activeEvery / 2);
        void stores[at % layout.stores]?.report(
          layout.region(at),
          isHot ? 50_000 : 1 + env.random.int(100),
        );
      }
      await sleep(loadWindowMs);
    }
  });
  note(
    "leader with traffic",
    "% of a core",
    (100 * (leader.cpuSeconds() - cpuSeconds)) / tookSeconds,
  );
  for (const path of consolePaths) {
    const startMs = performance.now();
    const { byteLength } = await (await members.fetch(path)).arrayBuffer();
    note(`GET ${path}`, "ms", performance.now() - startMs, 2_000);
    note(`size of ${path}`, "KB", byteLength / 1_000, 300);
  }
}

async function rebuild({ env, layout, members, note, stores }: Site): Promise<void> {
  const clusterId = 1n;
  for (const options of stores) await startOffering(env, options, clusterId);
  const request = { method: "POST", body: '{"stores":[]}' };
  // `sampan kv recover` shows a plan first.
  note("plan of a rebuild", "s", await seconds(() => members.fetch("recovery/plan", request)));
  const run = async (): Promise<void> => {
    await members.fetch("recovery/rebuild", request);
    await untilCount(members, layout.regions);
  };
  note("rebuild from the stores", "s", await seconds(run));
  note("peak memory of a member in the rebuild", "MB", members.peakMegabytes, megabytesMax);
}

async function fill({ layout, members }: Site, stores: readonly LightStore[]): Promise<void> {
  const report = (region: Region) => stores[(region.peers[0]?.storeId ?? 0) - 1]?.report(region);
  await stores[0]?.placement.begin(layout.rest(0), 1);
  for (let at = 0; at < layout.regions; await untilCount(members, at - splitParts)) {
    for (const end = Math.min(at + splitParts, layout.regions); at < end; at++)
      void report(layout.region(at));
    if (at < layout.regions) await report(layout.rest(at));
  }
  await untilCount(members, layout.regions);
}

async function untilCount(members: Members, wanted: number): Promise<void> {
  const isReached = async () =>
    (await members.read<{ count: number }>("regions/count")).count >= wanted;
  await waitFor(`${wanted} regions`, isReached, { ...patiently, pollMs: 50 });
}

async function expectLeader(members: Members, name: string): Promise<void> {
  if ((await members.leader()).name !== name)
    throw new Error(`${name} has lost the leadership without a failure`);
}

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}
