// The machines of the simulation, the routes by which users reach the images, and the faults.
//
//   build ── replication ──► production
//     ▲ ▲                      │    ▲
//     │ └──── proxy cache ─────┘    │
//     └───── supernode ◄── agents ──┘   (the swarm reads both sites and the proxy cache)

import type { Env } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import type { HttpClient } from "@sampan/oci/remote";
import type { StoreSettings } from "../embedded-store.ts";
import type { Faults } from "../faults/faults.ts";
import { planFaults } from "../faults/plan.ts";
import { Network } from "../replication/network.ts";
import { Site } from "../replication/site.ts";
import { pick } from "../workloads/artifacts/manifests.ts";
import type { Route } from "./client.ts";
import type { PlantedFault } from "./planted.ts";
import { project, proxyProject, type SiteName, siteNames } from "./rules.ts";
import { agentNames, nodeNames, type Period, Swarm } from "./swarm.ts";

export interface TopologyParts {
  readonly installed: Readonly<Record<SiteName, MemoryEngine>>;
  readonly faults: Faults;
  readonly planted: PlantedFault | null;
  problem(text: string): void;
}

/** The other simulations cover the store's own failures and collection, which are slow to simulate. */
export const storeSettings: StoreSettings = {
  retentionMs: 5_000,
  collectPauseMsMax: null,
  strict: null,
};
/** A second crash may follow a fault by this long. */
const aftermathMs = 1_100;
/** The jobs that became due during the night take about this long. */
const overdueJobsMs = 300;

export class Topology {
  readonly sites: Readonly<Record<SiteName, Site>>;
  readonly direct: Readonly<Record<SiteName, Route>>;
  readonly routes: readonly Route[];
  readonly #world: SimulatedWorld;
  readonly #faults: Faults;
  readonly #swarm: Swarm;
  #network: Network;

  constructor(world: SimulatedWorld, { installed, faults, planted, problem }: TopologyParts) {
    this.#world = world;
    this.#faults = faults;
    this.#network = new Network(world.env, async () => {});
    const networkOf = (env: Env, from: string): HttpClient => ({
      send: (request) => {
        const network = this.#network.client(env, from, Object.values(this.sites));
        if (!planted?.send || !planted.senders?.includes(from)) return network.send(request);
        return planted.send(request, network, env.clock, from);
      },
      close: () => {},
    });
    const createSite = (name: SiteName) => {
      const parts = { name, installed: installed[name], policies: 0, losesQueue: false };
      const network = (env: Env) => networkOf(env, name);
      const alterStore = planted?.alterStore;
      return new Site(world, { ...parts, storeSettings, alterStore, network, faults, problem });
    };
    this.sites = { build: createSite("build"), production: createSite("production") };
    this.#swarm = new Swarm(world, networkOf);

    const own = (site: SiteName) => ({ name: site, site, host: site, prefix: project });
    const prefix = `${proxyProject}/${project}`;
    const proxy = { name: "the proxy cache", site: "build", host: "production", prefix } as const;
    const [build, production] = [own("build"), own("production")];
    this.direct = { build: this.#routeTo(build), production: this.#routeTo(production) };
    const throughAgents = [build, production, proxy].map((to) => this.#routeThroughAgent(to));
    this.routes = [...Object.values(this.direct), this.#routeTo(proxy), ...throughAgents];
  }

  start(): void {
    for (const { machine } of Object.values(this.sites)) machine.start();
    this.#swarm.start();
  }

  /** Injects faults for `durationMs`, and resolves when the sites and the network have recovered. */
  async injectFaults(durationMs: number): Promise<void> {
    const { env } = this.#world;
    this.#planFaults(durationMs - aftermathMs);
    await env.clock.sleep(durationMs);
    this.#network.calm();
    this.#network = new Network(env, async () => {});
    const isDown = ({ machine }: Site) => !machine.isWritable;
    while (Object.values(this.sites).some(isDown)) await env.clock.sleep(100);
  }

  /** Clocks stay right, because the rules go by them. */
  #planFaults(durationMs: number): void {
    const { env } = this.#world;
    const { random } = env;
    for (const { machine } of Object.values(this.sites)) {
      if (random.int(3) > 0) continue;
      const withinMs = random.int(3) === 0 ? overdueJobsMs : durationMs;
      for (const planned of planFaults(random, withinMs)) {
        if (planned.fault.type !== "clock-jump") machine.apply(planned);
      }
    }
    for (const name of nodeNames) {
      if (random.int(6) > 0) continue;
      const crash = { type: "crash", of: name, atMs: random.fraction() * durationMs };
      const downMs = 100 + random.int(aftermathMs - 100);
      this.#faults.schedule(env, crash, () => this.#swarm.crash(name, downMs));
    }
    if (random.int(3) === 0) return;
    this.#network.planOutages(this.#faults, [...siteNames, "supernode"], durationMs);
  }

  swarmMayHaveLost(pull: Period): boolean {
    return this.#swarm.mayHaveLost(pull);
  }

  /** Suspends every process, so that hours pass without the cost of their idle loops. */
  async suspend(forMs: number): Promise<void> {
    const over = this.#world.env.clock.sleep(forMs);
    for (const { machine } of Object.values(this.sites)) machine.pause(forMs);
    this.#swarm.pause(forMs);
    this.#world.main.pause(forMs);
    await over;
  }

  #routeTo({ name, site, host, prefix }: Target): Route {
    const send: Route["send"] = (method, path, asked) =>
      this.sites[host].request(method, `/v2/${prefix}/${path}`, asked);
    const isCached = host !== site;
    const cacheBoots = () => (isCached ? this.sites[host].machine.lives : 0);
    return { name, site, isCached, cacheBoots, send };
  }

  #routeThroughAgent(target: Target): Route {
    const { name, site, host, prefix } = target;
    const behind = this.#routeTo(target);
    const { cacheBoots } = behind;
    const send: Route["send"] = (method, path) => {
      const agent = pick(this.#world.env.random, agentNames) ?? agentNames[0];
      return this.#swarm.request(agent, method, `/v2/${prefix}/${path}?ns=${host}`);
    };
    return { name: `an agent of ${name}`, site, isCached: true, cacheBoots, send };
  }
}

/** The images of `site`, as `host` serves them below `prefix`. */
interface Target {
  readonly name: string;
  readonly site: SiteName;
  readonly host: SiteName;
  readonly prefix: string;
}
