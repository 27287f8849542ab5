// Simulates a standalone node on an unreliable network. Clients write, lock and are killed; the
// node loses power, its disk fills up and its clock jumps, while regions split and old versions are
// collected.

import { type Env, errorMessage } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine, type MemoryEngine } from "@sampan/kv/engine/memory";
import { Count } from "../count.ts";
import { diskErrorLines } from "../faults/disk-errors.ts";
import type { Faults } from "../faults/faults.ts";
import { type PlannedFault, planFaults } from "../faults/plan.ts";
import { runGc, runSplits } from "../kv-node/maintenance.ts";
import { openNode } from "../kv-node/node.ts";
import { Population } from "../kv-node/population.ts";
import { withRealClient } from "../kv-node/real-client.ts";
import { drawNodeSettings, type NodeSettings } from "../kv-node/settings.ts";
import { type NodeTarget, openTarget } from "../kv-node/target.ts";
import { calm, Wire } from "../kv-node/wire.ts";
import { type Check, checks } from "../kv-node/without.ts";
import { createNodeWorkloads } from "../kv-node/workloads.ts";
import { Machine } from "../machine.ts";
import type { Simulation, SimulationReport } from "../simulation.ts";
import type { Client } from "../workloads/workload.ts";

export const kvNode: Simulation = {
  name: "kv-node",
  summary: "a standalone node over TiKV's protocol, under client, network and disk faults",
  checks,
  prepare: async (without) => (world, faults) => {
    return new NodeRun(world, faults, without as Check | null).run();
  },
};

/**
 * After a jump forward and back, timestamps stall until the clock catches up, as in PD, so the
 * locks of killed clients do not expire. With larger jumps, clients would retry for up to a day.
 */
const clockJumpMsMax = 60_000;

class NodeRun {
  readonly #world: SimulatedWorld;
  readonly #settings: NodeSettings;
  readonly #wire: Wire;
  readonly #machine: Machine<MemoryEngine>;
  readonly #faults: Faults;
  readonly #problems: string[] = [];

  constructor(world: SimulatedWorld, faults: Faults, without: Check | null) {
    this.#faults = faults;
    this.#world = world;
    this.#settings = drawNodeSettings(world.env, without);
    this.#wire = new Wire(world, this.#settings.conditions);
    this.#machine = this.#newMachine();
  }

  async run(): Promise<SimulationReport> {
    const { random, clock } = this.#world.env;
    const { lives, clientLifeMsMax: lifeMsMax } = this.#settings;
    const operations = new Count();
    const workloads = createNodeWorkloads(this.#world.env, this.#settings, this.#problem);
    const open = (env: Env) => this.#openAny(env);
    const population = new Population(
      this.#world,
      { world: this.#world, workloads, operations, problem: this.#problem, open },
      { ...lives, lifeMsMax },
    );
    const { env } = population.process();
    const client: Client<NodeTarget> = { env, target: this.#open(env), slot: 0 };

    const plan = planFaults(random, lives.durationMs).map(withShortJump);
    const canFail = plan.some(({ fault }) => fault.type === "write-failure");
    if (canFail) this.#world.expectError(diskErrorLines);
    this.#machine.start();
    for (const fault of plan) this.#machine.apply(fault);
    for (const workload of workloads) await workload.setUp(client);
    const maintenance = this.#startMaintenance(client.target);
    population.start();
    await clock.sleep(lives.durationMs);

    await this.#calmDown();
    await population.stop();
    await maintenance.stop();
    if (random.int(2) === 0) await this.#machine.restart(0);
    else this.#machine.crash(0);
    await this.#machine.up();
    const wrong: string[] = [];
    for (const workload of workloads) wrong.push(...(await workload.check(client)));
    return {
      operations: operations.tally,
      problems: [...this.#problems, ...wrong],
    };
  }

  readonly #problem = (text: string): void => {
    this.#world.trace(`problem ${text}`);
    this.#problems.push(text);
  };

  #newMachine(): Machine<MemoryEngine> {
    const { node, readsPerWait, lives } = this.#settings;
    const wire = this.#wire;
    const parts = {
      firstEngine: (env: Env) => createMemoryEngine(env, { readsPerWait }),
      boot: async (env: Env, engine: MemoryEngine) => {
        const { routes, stop } = await openNode(env, engine, node);
        wire.serve(routes);
        return {
          stop: async () => {
            wire.cut();
            await stop();
          },
        };
      },
      onCrash: () => {
        wire.cut();
        this.#loseClock();
      },
      faults: this.#faults,
      problem: this.#problem,
    };
    return new Machine(this.#world, parts, lives.delayMsMax);
  }

  /** After a power loss, the wall clock may have fallen back. */
  #loseClock(): void {
    const { clockLossMsMax } = this.#settings;
    if (clockLossMsMax === 0) return;
    const byMs = -this.#world.env.random.int(clockLossMsMax);
    this.#machine.apply({ atMs: 0, fault: { type: "clock-jump", byMs } });
  }

  #open(env: Env): NodeTarget {
    return openTarget(env, this.#wire.connect(env), this.#settings, this.#problem);
  }

  /** Opens the production client or the reference client, as the seed decides. */
  async #openAny(env: Env): Promise<NodeTarget> {
    const rough = this.#open(env);
    if (!this.#settings.hasRealClients) return rough;
    return withRealClient(env, this.#wire.transport(env), rough, this.#settings);
  }

  #startMaintenance({ cluster }: NodeTarget): { stop(): Promise<void> } {
    const stopping = new AbortController();
    const { maintenance } = this.#settings;
    // Raw keys have no versions.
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

  /** Stops the faults and restarts the machine, which recovers a full or failed disk. */
  async #calmDown(): Promise<void> {
    this.#machine.calm();
    this.#wire.setConditions(calm);
    await this.#machine.restart(0);
    await this.#machine.up();
  }
}

function withShortJump({ atMs, fault }: PlannedFault): PlannedFault {
  if (fault.type !== "clock-jump") return { atMs, fault };
  const byMs = Math.max(-clockJumpMsMax, Math.min(fault.byMs, clockJumpMsMax));
  return { atMs, fault: { type: "clock-jump", byMs } };
}
