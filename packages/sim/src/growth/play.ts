// Runs a registry and its replica for years. Both are suspended between rounds of work, which costs nothing.

import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import type { HttpClient } from "@sampan/oci/remote";
import { type Census, takeCensus } from "@sampan/registry/growth/testing";
import { installRegistry } from "../registry-life.ts";
import { responseOf } from "../replication/network.ts";
import { loadApi } from "../simulations/recovery.ts";
import { Churn } from "./churn.ts";
import { Host } from "./host.ts";
import { roundsToLevel } from "./trend.ts";

export interface GrowthSettings {
  readonly seed: number;
  readonly years: number;
  readonly roundsPerYear: number;
}

export interface Growth {
  /** What was stored after each round, for each year. */
  readonly years: readonly (readonly Census[])[];
  readonly problems: readonly string[];
}

const yearMs = 365 * 24 * 3_600_000;
/** Background work takes several steps, each of which waits for time to pass. */
const wakesPerRound = 3;
const awakeMs = 12_000;
const roundsPerRestart = 3;
/** Their pulls fill the history of a webhook in the first half of a long run. */
const readersToFillHistory = 26;
/** Nothing ages until a registry has run long enough to see that the last instance is gone. */
const afterRestartMs = 135_000;

export async function playGrowth(settings: GrowthSettings): Promise<Growth> {
  const installed = await installRegistry(loadApi, { trash: { retentionMs: null } });
  const world = createSimulatedWorld(settings.seed);
  return world.drive(play(world, installed, settings));
}

async function play(
  world: SimulatedWorld,
  installed: MemoryEngine,
  settings: GrowthSettings,
): Promise<Growth> {
  const { env } = world;
  const seen = { deliveries: 0, copies: 0 };
  const network: HttpClient = {
    async send({ method, url, headers, body }) {
      if (url.hostname === "webhook") {
        seen.deliveries += 1;
        return responseOf({ status: 200, header: () => null, body: Buffer.alloc(0) });
      }
      const asked = { headers, ...(body && { body: await buffer(Readable.from(body.open())) }) };
      const answer = await replica.request(method, url.pathname + url.search, asked);
      if (answer.status === 201) seen.copies += 1;
      return responseOf(answer);
    },
    close: () => {},
  };
  const replica: Host = await Host.open(world, { name: "replica", installed, network });
  const host = await Host.open(world, { name: "registry", installed, network });
  const rounds = settings.years * settings.roundsPerYear;
  const churn = new Churn(env, host, rounds < roundsToLevel ? 2 : readersToFillHistory);
  await churn.setUp();
  const idleMs = Math.round(yearMs / settings.roundsPerYear / wakesPerRound);
  const years: Census[][] = [];
  const problems: string[] = [];
  for (let round = 0; round < rounds; round += 1) {
    if (round % settings.roundsPerYear === 0) years.push([]);
    Object.assign(seen, { deliveries: 0, copies: 0 });
    await churn.round(round);
    await env.clock.sleep(awakeMs);
    for (let wake = 0; wake < wakesPerRound; wake += 1) {
      for (const each of [host, replica]) each.pause(idleMs);
      await env.clock.sleep(idleMs + awakeMs);
    }
    years.at(-1)?.push(await takeCensus(host));
    for (const [what, count] of Object.entries(seen)) {
      // The first rounds may end while modules are still loading, which takes real time.
      if (count === 0 && years.length > 2) problems.push(`round ${round} had no ${what}`);
    }
    if ((round + 1) % roundsPerRestart > 0) continue;
    await host.restart(round % 2 === 0 ? "crash" : "stop");
    replica.pause(afterRestartMs);
    await env.clock.sleep(afterRestartMs);
  }
  const { body } = await host.api("GET", "audit/verify");
  if (JSON.parse(String(body)).broken !== null) problems.push(`the audit log is broken: ${body}`);
  return { years, problems };
}
