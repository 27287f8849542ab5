// Compares three stores that have many regions with three that have 300: idle, under load, and through
// the failure and return of a store.

import { existsSync, readdirSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { advanceSafePoint } from "#clients/tidb/timestamps";
import { launch } from "#harness/command";
import { waitFor } from "#harness/wait";
import { ownBuild } from "../../contenders/sampan.ts";
import { createMemoryLimit } from "../../harness/memory-limit.ts";
import type { Running } from "../../harness/process.ts";
import { type BenchOptions, isChosen, type Measured, type Row, row } from "../../harness/result.ts";
import { readJson, type Site, withSite } from "../site.ts";
import { Table } from "./table.ts";

type Figure = Omit<Measured, "rounds"> & { readonly values: readonly number[] };

interface StoresPage {
  readonly stores: readonly { readonly status: { readonly leader_count?: number } }[];
}

const fewRegions = 300;
const storeMegabytes = 2 ** 30 / 1e6;
const roundSeconds = 5;
const idleRoundSeconds = 10;
const probedRegions = 60;
/** A store has its leaders back once it has this part of an equal share. */
const leaderShareMin = 0.9;
const idleFactorMax = 1.5;
const throughputFactorMin = 0.9;
const patience = { timeoutMs: 900_000, pollMs: 500 };

export async function benchKvRegions(options: BenchOptions): Promise<Row[]> {
  const many = await measure(options.regions, options);
  const few = await measure(fewRegions, options);
  return many.map(({ values, ...what }, at) => {
    const peer = { name: `${fewRegions} regions`, figures: few[at]?.values ?? [] };
    return row({ ...what, rounds: values.length }, values, peer);
  });
}

async function measure(regions: number, options: BenchOptions): Promise<Figure[]> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-bench-"));
  const memoryLimit = createMemoryLimit(storeMegabytes);
  const setup = {
    build: ownBuild,
    memoryLimit,
    directory: join(directory, "cluster"),
    replicas: 3,
  };
  return await withSite(setup, async (site) => {
    const run = new Run(site, regions, options);
    await run.create();
    if (isChosen("failure", options.only)) await run.failStore();
    if (isChosen("load", options.only)) await run.load(join(directory, "backup"));
    run.add("store, peak memory", "MB", [
      Math.max(...site.stores.map((each) => each.memory().peak)),
    ]);
    return run.figures;
  }).finally(() => rm(directory, { recursive: true }));
}

class Run {
  readonly figures: Figure[] = [];
  readonly #site: Site;
  readonly #regions: number;
  readonly #options: BenchOptions;
  readonly #table: Table;

  constructor(site: Site, regions: number, options: BenchOptions) {
    this.#site = site;
    this.#regions = regions;
    this.#options = options;
    this.#table = new Table(site.client, regions);
  }

  add(work: string, unit: string, values: readonly number[], more: Partial<Figure> = {}): void {
    this.figures.push({ work, unit, values, better: "less", ...more });
    const shown = values.map((value) => value.toFixed(1)).join(", ");
    console.error(`${this.#regions} regions: ${work}: ${shown} ${unit}`);
  }

  async create(): Promise<void> {
    const lap = this.#stopwatch();
    // The parts of a split keep its leader, so PD first gets time to spread the leaders.
    await this.#table.create(() => this.#untilHibernating());
    await this.#untilBalanced();
    lap("split and balance");
    this.add("idle store", "% of a core", await this.#idle(), { bar: 1 / idleFactorMax });
  }

  async failStore(): Promise<void> {
    await this.#table.touch(probedRegions);
    await this.#untilHibernating();
    let lap = this.#stopwatch();
    const restart = await this.#site.killOldest();
    await this.#table.touch(probedRegions);
    lap(`kill -9: until ${probedRegions} regions have taken a write`);
    await waitFor("new leaders", async () => (await this.#fewestLeaders()) === 0, patience);
    lap("kill -9: until all regions have a leader");
    this.add("idle store, with another down", "% of a core", await this.#idle());
    lap = this.#stopwatch();
    const { url } = await restart();
    await waitFor("the store to be ready", async () => (await fetch(`${url}/readyz`)).ok, patience);
    lap("restart: until ready");
    await this.#untilBalanced();
    lap("restart: until its leaders are back");
    await this.#untilHibernating();
    await this.#table.touch(probedRegions);
  }

  async load(destination: string): Promise<void> {
    const { client, pd } = this.#site;
    const name = "read-modify-write";
    await this.#options.warmUp.run(name, [this], () => this.#table.load(1));
    await this.#throughput(name);
    await this.#throughput(`${name}, during GC`, async () =>
      advanceSafePoint(pd, await client.timestamp()),
    );
    const lap = this.#stopwatch();
    const args = [ownBuild.program, "kv", "backup", destination, "--continuous", "--pd", pd];
    const backup = launch(process.execPath, args, { environment: ownBuild.settings });
    try {
      await backup.ready(async () => hasFullBackup(destination), patience);
      lap("continuous backup: its first full backup");
      this.add("idle store, during a continuous backup", "% of a core", await this.#idle());
      await this.#throughput(`${name}, during a continuous backup`);
    } finally {
      await backup.kill("SIGTERM");
    }
  }

  async #throughput(work: string, beforeRound?: () => Promise<void>): Promise<void> {
    const [rates, costs]: [number[], number[]] = [[], []];
    while (rates.length < this.#options.rounds) {
      await beforeRound?.();
      const before = this.#cpuSeconds();
      const count = await this.#table.load(roundSeconds);
      rates.push(count / roundSeconds);
      costs.push(((this.#cpuSeconds() - before) * 1e6) / count);
    }
    this.add(work, "txn/s", rates, { better: "more", bar: throughputFactorMin });
    this.add(`${work}: stores`, "CPU µs/txn", costs);
  }

  async #idle(): Promise<number[]> {
    await this.#untilHibernating();
    const shares: number[] = [];
    while (shares.length < this.#options.rounds) {
      const before = this.#cpuSeconds();
      await sleep(idleRoundSeconds * 1000);
      shares.push(
        (100 * (this.#cpuSeconds() - before)) / idleRoundSeconds / this.#site.stores.length,
      );
    }
    return shares;
  }

  #cpuSeconds(): number {
    return this.#site.stores.reduce((sum, store) => sum + store.cpuSeconds(), 0);
  }

  #stopwatch(): (work: string) => void {
    const startMs = performance.now();
    return (work) => this.add(work, "s", [(performance.now() - startMs) / 1000]);
  }

  async #fewestLeaders(): Promise<number> {
    const { stores } = (await readJson(`http://${this.#site.pd}/pd/api/v1/stores`)) as StoresPage;
    return Math.min(...stores.map(({ status }) => status.leader_count ?? 0));
  }

  async #untilBalanced(): Promise<void> {
    const until = (count: number) =>
      count >= (leaderShareMin * this.#regions) / this.#site.stores.length;
    await waitFor("the leaders to be balanced", () => this.#fewestLeaders(), {
      ...patience,
      until,
    });
  }

  /** A few regions may be awake at any time, because they check on a store that is down. */
  async #untilHibernating(): Promise<void> {
    const count = () => Promise.all(this.#site.stores.map(countAwake));
    await waitFor("the regions to hibernate", count, {
      ...patience,
      until: (all) => Math.max(...all) <= 3,
    });
  }
}

async function countAwake({ url }: Running): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^sampan_kv_regions_awake\S* (\d+)/m.exec(metrics)?.[1]);
}

function hasFullBackup(destination: string): boolean {
  const names = existsSync(destination) ? readdirSync(destination, { recursive: true }) : [];
  return names.some((name) => name.includes("manifest"));
}
