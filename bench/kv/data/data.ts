// Moves real amounts of data: replaces a store, backs up and restores, and moves one huge region.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { previousVersion } from "#clients/swarm/released";
import { type Build, ownBuild } from "../../contenders/sampan.ts";
import { prepareReleasedBuild } from "../../contenders/sampan-released.ts";
import { createMemoryLimit } from "../../harness/memory-limit.ts";
import {
  childrenCpuSeconds,
  mainThreadCpuSeconds,
  type Running,
  untilQuiet,
} from "../../harness/process.ts";
import { type BenchOptions, isChosen, type Row, row } from "../../harness/result.ts";
import { type Site, withSite } from "../site.ts";
import { Counters, type DataSize, loadRows, readAll } from "./content.ts";

/** Less is better. */
type Figure = readonly [work: string, unit: string, value: number];

const MiB = 1024 * 1024;
const GiB = 1024 * MiB;
const cpuUnit = "CPU s/GiB";
/** The cost of a GiB may grow by this factor when the data grows tenfold. */
const growthMax = 1.5;

export async function benchKvData({ kvData: size, only, peers }: BenchOptions): Promise<Row[]> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-bench-"));
  const rows: Row[] = [];
  const about = ([work, unit]: Figure) => ({ work, unit, better: "less" as const, rounds: 1 });
  try {
    if (isChosen("cluster", only)) {
      const hasPeer = peers.includes(previousVersion);
      const name = hasPeer ? previousVersion : "a tenth of the data";
      const other = hasPeer
        ? await measureCluster(await prepareReleasedBuild(previousVersion), size, directory)
        : await measureCluster(ownBuild, { ...size, bytes: size.bytes / 10 }, directory);
      for (const figure of await measureCluster(ownBuild, size, directory)) {
        const same = other.find(([work]) => work === figure[0]);
        const bar = !hasPeer && figure[1] === cpuUnit ? 1 / growthMax : null;
        rows.push(
          row({ ...about(figure), bar }, [figure[2]], same ? { name, figures: [same[2]] } : null),
        );
      }
    }
    if (isChosen("region", only)) {
      const figures = await measureRegion(size.bytes / 4, directory);
      rows.push(...figures.map((figure) => row(about(figure), [figure[2]], null)));
    }
    return rows;
  } finally {
    await rm(directory, { recursive: true });
  }
}

async function measureCluster(build: Build, size: DataSize, root: string): Promise<Figure[]> {
  const memoryLimit = createMemoryLimit(GiB / 1e6);
  const options = { build, memoryLimit, directory: join(root, "cluster"), replicas: 3 };
  const backup = join(root, "backup");
  const meter = new Meter(size.bytes);
  const written = await withSite(options, async (site) => {
    const loaded = await meter.step("load", { stores: site.stores }, () =>
      loadRows(site.client, size),
    );
    meter.add("load: largest region", "MiB", Math.max(...(await site.regionSizes())));
    const counters = new Counters(site.client, loaded.rows);
    const times = await replaceStore(site, meter, "replace a store", (move) =>
      counters.during(move),
    );
    meter.add(
      "replace a store: p99 of transactions",
      "ms",
      times[Math.floor(0.99 * times.length)] ?? 0,
    );
    meter.add("replace a store: slowest transaction", "ms", times.at(-1) ?? 0);
    const before = counters.total;
    await counters.during(meter.command(site, "backup", backup));
    return { loaded, before, after: counters.total };
  });
  await withSite(options, async (site) => {
    await meter.command(site, "restore", backup);
    const { counted, ...restored } = await readAll(site.client, written.loaded.rows);
    assert.deepEqual(restored, written.loaded, "the restored rows differ");
    assert.ok(
      written.before <= counted && counted <= written.after,
      "the restored counters differ",
    );
  });
  await rm(backup, { recursive: true });
  return meter.figures;
}

/** No split can divide the versions of one key. */
async function measureRegion(bytes: number, root: string): Promise<Figure[]> {
  const memoryLimit = createMemoryLimit((512 * MiB) / 1e6);
  const options = { build: ownBuild, memoryLimit, directory: join(root, "region"), replicas: 1 };
  const meter = new Meter(bytes);
  await withSite(options, async (site) => {
    const checks: (() => Promise<void>)[] = [];
    const versions = Math.ceil(bytes / MiB);
    for (let left = versions - 1; left >= 0; left--) {
      const value = randomBytes(MiB);
      const transaction = await site.client.begin();
      transaction.put("document", value);
      await transaction.commit();
      if (left % 100 !== 0) continue;
      const reader = await site.client.begin();
      checks.push(async () =>
        assert.ok(value.equals((await reader.get("document")) ?? Buffer.of())),
      );
    }
    await untilSettled(site.stores);
    await replaceStore(site, meter, `move one region of ${versions} MiB`, (move) => move);
    for (const check of checks) await check();
  });
  return meter.figures;
}

async function replaceStore<T>(
  site: Site,
  meter: Meter,
  name: string,
  beside: (move: Promise<void>) => Promise<T>,
): Promise<T> {
  const senders = [...site.stores];
  const receiver = await site.addStore();
  const emptyMegabytes = receiver.memory().now;
  const result = await meter.step(name, { senders, receiver: [receiver] }, () =>
    beside(site.drainOldest()),
  );
  meter.add(`${name}: receiver, added memory`, "MB", receiver.memory().recent - emptyMegabytes);
  await site.stopOldest();
  return result;
}

/** Waits for the compactions that a step has caused. */
async function untilSettled(stores: readonly Running[]): Promise<void> {
  await Promise.all(stores.map((store) => untilQuiet(store, 2_000, 120_000, 0.15)));
}

class Meter {
  readonly figures: Figure[] = [];
  readonly #gibibytes: number;

  constructor(bytes: number) {
    this.#gibibytes = bytes / GiB;
  }

  add(...figure: Figure): void {
    this.figures.push(figure);
    console.error(`${figure[0]}: ${figure[2].toFixed(1)} ${figure[1]}`);
  }

  async step<T>(
    name: string,
    groups: Record<string, readonly Running[]>,
    work: () => Promise<T>,
  ): Promise<T> {
    const ends = Object.entries(groups).map(([who, stores]) =>
      this.#watch(`${name}: ${who}`, stores),
    );
    const startMs = performance.now();
    const result = await work();
    this.add(name, "s/GiB", (performance.now() - startMs) / 1000 / this.#gibibytes);
    await untilSettled(Object.values(groups).flat());
    for (const end of ends) end();
    return result;
  }

  async command(site: Site, verb: string, path: string): Promise<void> {
    const before = childrenCpuSeconds();
    const { megabytes } = await this.step(verb, { stores: site.stores }, () =>
      site.command(verb, path),
    );
    this.add(`${verb}: command`, cpuUnit, (childrenCpuSeconds() - before) / this.#gibibytes);
    this.add(`${verb}: command, peak memory`, "MB", megabytes);
  }

  /** CPU times are sums over the stores, and memory is that of the largest. */
  #watch(name: string, stores: readonly Running[]): () => void {
    const cpu = () => stores.reduce((sum, store) => sum + store.cpuSeconds(), 0);
    const main = () => stores.reduce((sum, { pid }) => sum + mainThreadCpuSeconds(pid), 0);
    const before = { cpu: cpu(), main: main() };
    for (const store of stores) store.startRecentPeak();
    return () => {
      this.add(name, cpuUnit, (cpu() - before.cpu) / this.#gibibytes);
      this.add(`${name}, main thread`, cpuUnit, (main() - before.main) / this.#gibibytes);
      this.add(
        `${name}, peak memory`,
        "MB",
        Math.max(...stores.map((store) => store.memory().recent)),
      );
    };
  }
}
