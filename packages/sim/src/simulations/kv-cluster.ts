// Simulates three to five stores with three replicas per region, and one or three PD members.
// Clients, sometimes including a registry, write, lock and are killed. Machines lose power, disks
// fail, clocks drift and the network partitions, while stores join and leave and regions split and
// move. After the faults stop, the cluster must have lost nothing and must converge.

import { type Env, errorMessage } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { Entry } from "@sampan/kv/txn";
import { Count } from "../count.ts";
import { diskErrorLines } from "../faults/disk-errors.ts";
import type { Faults } from "../faults/faults.ts";
import { planOutages } from "../faults/outages.ts";
import { ClusterRegistry, readInstalled } from "../kv-cluster/cluster-registry.ts";
import { ClusterWire } from "../kv-cluster/cluster-wire.ts";
import { findDivergence } from "../kv-cluster/convergence.ts";
import { DiskSpace } from "../kv-cluster/disk-space.ts";
import type { ClusterFeature } from "../kv-cluster/feature.ts";
import { features } from "../kv-cluster/features.ts";
import { Network } from "../kv-cluster/network.ts";
import { PdMembers } from "../kv-cluster/pd-members.ts";
import {
  type ClusterSettings,
  drawClusterSettings,
  operationsMin,
  replicas,
} from "../kv-cluster/settings.ts";
import { StoreLinks } from "../kv-cluster/store-links.ts";
import { Stores, storeAddress } from "../kv-cluster/stores.ts";
import { type Check, checks } from "../kv-cluster/without.ts";
import { runGc, runSplits } from "../kv-node/maintenance.ts";
import { Population } from "../kv-node/population.ts";
import { withRealClient } from "../kv-node/real-client.ts";
import { type NodeTarget, openTarget } from "../kv-node/target.ts";
import { calm } from "../kv-node/wire.ts";
import { createNodeWorkloads, on } from "../kv-node/workloads.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";
import { Cycle } from "../workloads/cycle.ts";
import type { Client, Workload } from "../workloads/workload.ts";

export const kvCluster: Simulation = {
  name: "kv-cluster",
  summary: "a replicated cluster under crashes, disk faults and network partitions",
  checks,
  prepare: async (without) => {
    const installed = await readInstalled();
    return (world, faults) => new ClusterRun(world, faults, without as Check | null).run(installed);
  },
};

const seedsPerBlackout = 5;
const blackoutMsMax = 1_000;
const convergenceMsMax = 120_000;
const pollMs = 250;
/** Nearly all runs are over within a minute. */
const runMsMax = 600_000;

class ClusterRun {
  readonly #world: SimulatedWorld;
  readonly #faults: Faults;
  readonly #settings: ClusterSettings;
  readonly #network: Network;
  readonly #wire: ClusterWire;
  readonly #links: StoreLinks;
  readonly #pd: PdMembers;
  readonly #stores: Stores;
  readonly #space: DiskSpace;
  readonly #without: Check | null;
  #features: readonly ClusterFeature[] = [];
  readonly #operations = new Count();
  readonly #problems: string[] = [];

  constructor(world: SimulatedWorld, faults: Faults, without: Check | null) {
    const settings = drawClusterSettings(world.env, world.process("sites").env.random, without);
    const { pdMembers: count, lives, logLimits, storeDownMs, tableLimits } = settings;
    this.#world = world;
    this.#faults = faults;
    this.#settings = settings;
    this.#without = without;
    this.#network = new Network(world.env, faults, settings.sites);
    this.#wire = new ClusterWire(world, this.#network, calm);
    const parts = { faults, network: this.#network, wire: this.#wire, problem: this.#problem };
    this.#space = new DiskSpace(faults);
    this.#links = new StoreLinks(world.env, { ...parts, space: this.#space });
    const options = {
      count,
      merge: settings.merge,
      replicas,
      storeDownMs,
      logLimits,
      tableLimits,
      diskDelayMsMax: lives.delayMsMax,
    };
    this.#pd = new PdMembers(world, parts, options);
    const others = { pd: this.#pd, links: this.#links, space: this.#space, without };
    this.#stores = new Stores(world, { ...parts, ...others }, settings);
  }

  async run(installed: readonly Entry[]): Promise<SimulationReport> {
    const late = this.#world.env.clock.sleep(runMsMax).then(() => {
      return [`the run did not finish within ${runMsMax / 1_000} virtual s`];
    });
    const wrong = await Promise.race([this.#run(installed), late]);
    return { operations: this.#operations.tally, problems: [...this.#problems, ...wrong] };
  }

  async #run(installed: readonly Entry[]): Promise<readonly string[]> {
    const world = this.#world;
    const { clock } = world.env;
    const { lives, clientLifeMsMax: lifeMsMax, hasRegistry } = this.#settings;
    await this.#pd.start();
    await this.#stores.start();
    this.#features = this.#createFeatures();
    const workloads = [
      ...this.#createWorkloads(),
      ...this.#features.flatMap((feature) => feature.workloads ?? []),
    ];
    const open = (env: Env) => this.#openAny(env);
    const parts = { world, workloads, operations: this.#operations, problem: this.#problem, open };
    const startMs = clock.monotonic();
    const isBehind = () => {
      return (
        this.#operations.total / operationsMin < (clock.monotonic() - startMs) / lives.durationMs
      );
    };
    const population = new Population(world, parts, { ...lives, lifeMsMax, isBehind });
    const { env } = population.process();
    const client: Client<NodeTarget> = { env, target: this.#open(env), slot: 0 };
    for (const workload of workloads) await workload.setUp(client);
    for (const feature of this.#features) await feature.setUp?.();
    const registry = hasRegistry ? await this.#startRegistry(installed) : null;

    this.#inject(lives.durationMs);
    registry?.injectFaults(lives.durationMs);
    const maintenance = this.#startMaintenance(client.target);
    for (const feature of this.#features) feature.start?.(client, lives.durationMs);
    population.start();
    await clock.sleep(lives.durationMs);

    const stopped = Promise.all([maintenance.stop(), registry?.stopClients()]);
    await this.#calm();
    await Promise.all(this.#features.map((feature) => feature.stop?.()));
    // Faults may have blocked the clients, so wait for a minimum number of operations.
    while (this.#operations.total < operationsMin) await clock.sleep(pollMs);
    await Promise.all([population.stop(), stopped]);
    const wrong: string[] = [];
    for (const workload of workloads) wrong.push(...(await workload.check(client)));
    wrong.push(...((await registry?.check()) ?? []));
    wrong.push(...(await this.#converge(client.target)));
    if (wrong.length > 0) return wrong;
    for (const feature of this.#features) wrong.push(...((await feature.check?.(client)) ?? []));
    return wrong;
  }

  #createFeatures(): readonly ClusterFeature[] {
    const cluster = {
      world: this.#world,
      settings: this.#settings,
      network: this.#network,
      wire: this.#wire,
      pd: this.#pd,
      stores: this.#stores,
      space: this.#space,
      faults: this.#faults,
      operations: this.#operations,
      without: this.#without,
      problem: this.#problem,
    };
    return Object.entries(features).flatMap(([name, create]) => {
      return create({ ...cluster, random: this.#world.process(name).env.random }) ?? [];
    });
  }

  readonly #problem = (text: string): void => {
    this.#world.trace(`problem ${text}`);
    this.#problems.push(text);
  };

  get #machines() {
    return [...this.#pd.machines, ...this.#stores.machines];
  }

  #inject(durationMs: number): void {
    const { random } = this.#world.env;
    this.#world.expectError(diskErrorLines);
    this.#wire.setConditions(this.#settings.conditions);
    this.#links.injectFaults(this.#settings.linkConditions);
    this.#stores.injectFaults(durationMs);
    this.#pd.injectFaults(random, durationMs);
    const hosts = [...this.#pd.hosts, ...this.#stores.hosts];
    this.#network.injectFaults(planOutages(random, hosts, durationMs), durationMs);
    if (random.int(seedsPerBlackout) > 0) return;
    const blackout = { type: "blackout", of: "all machines", atMs: random.fraction() * durationMs };
    this.#faults.schedule(this.#world.env, blackout, () => {
      for (const machine of this.#machines) machine.crash(random.int(blackoutMsMax));
    });
  }

  /**
   * Stops the faults. Only unwritable machines are restarted, because a restart would hide a hang.
   */
  async #calm(): Promise<void> {
    this.#wire.setConditions(calm);
    this.#links.calm();
    for (const machine of this.#machines) {
      machine.calm();
      if (!machine.isWritable) machine.crash(0);
    }
    for (const machine of this.#machines) await machine.up();
  }

  async #converge({ cluster }: NodeTarget): Promise<readonly string[]> {
    const { clock } = this.#world.env;
    const endMs = clock.monotonic() + convergenceMsMax;
    const expected = {
      safePoint: await cluster.safePoint(),
      replicas: this.#settings.hasRules ? null : replicas,
    };
    for (;;) {
      let wrong = this.#stores.findStagedFiles() ?? (await this.#stores.findEvictedLeaders());
      for (const feature of this.#features) wrong ??= (await feature.findDivergence?.()) ?? null;
      wrong ??= await findDivergence({ engines: await this.#stores.copyData(), ...expected });
      if (wrong === null) return [];
      if (clock.monotonic() > endMs) return [`no convergence: ${wrong}`];
      await clock.sleep(pollMs);
    }
  }

  #createWorkloads(): readonly Workload<NodeTarget>[] {
    const { env } = this.#world;
    const ofNode = createNodeWorkloads(env, this.#settings, this.#problem);
    if (this.#settings.keys === "raw") return ofNode;
    const cycle = new Cycle(4 + env.random.int(4), this.#problem);
    return [...ofNode, on(cycle, ({ store }) => store)];
  }

  #startRegistry(installed: readonly Entry[]): Promise<ClusterRegistry> {
    return ClusterRegistry.start(this.#world, {
      installed,
      open: async (env) => (await this.#openAny(env)).store,
      operations: this.#operations,
      faults: this.#faults,
      problem: this.#problem,
    });
  }

  #open(env: Env): NodeTarget {
    const addresses = { pd: () => this.#pd.leader, store: storeAddress };
    const connection = this.#wire.connect(env, addresses);
    return openTarget(env, connection, this.#settings, this.#problem);
  }

  /** Opens the production client or the reference client, as the seed decides. */
  async #openAny(env: Env): Promise<NodeTarget> {
    const rough = this.#open(env);
    if (!this.#settings.hasRealClients) return rough;
    const options = { ...this.#settings, endpoints: this.#pd.endpoints };
    return withRealClient(env, this.#wire.transport(env), rough, options);
  }

  #startMaintenance({ cluster }: NodeTarget): { stop(): Promise<void> } {
    const stopping = new AbortController();
    const oldestTransactionAgeMs = () =>
      Math.max(0, ...this.#features.map((feature) => feature.transactionAgeMs?.() ?? 0));
    const maintenance = { ...this.#settings.maintenance, oldestTransactionAgeMs };
    const kinds = maintenance.isRaw ? [runSplits] : [runSplits, runGc];
    const running = kinds.map((task) =>
      task(cluster, maintenance, stopping.signal).catch((error: unknown) => {
        this.#problem(`a maintenance task failed: ${errorMessage(error)}`);
      }),
    );
    return {
      stop: async () => {
        stopping.abort();
        await Promise.all(running);
      },
    };
  }
}
