// The setup of a round: a registry, a supernode, agents, and on each agent a client that pulls all
// blobs concurrently. Faults modify it while it runs.

import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "@sampan/env";
import { waitFor } from "../../harness/wait.ts";
import { type Blob, bytesOf, createBlobs } from "./blobs.ts";
import { type Agent, type Supernode, startAgent, startSupernode } from "./nodes.ts";
import { createPull, isWhole, type Pull } from "./pull.ts";
import { loginOf, type SwarmRegistry, startRegistry, users } from "./registry.ts";

/** A longer pull counts as hung. This is fifteen times a normal pull. */
export const pullMsMax = 60_000;
/** The pause before a client retries. */
const againMs = 200;
const agentsMin = 4;
const agentsSpread = 3;

export interface World {
  readonly folder: string;
  readonly random: Random;
  readonly blobs: readonly Blob[];
  readonly registry: SwarmRegistry;
  readonly supernode: Supernode;
  readonly agents: readonly Agent[];
  /** The failures. */
  readonly findings: string[];
  /** Other observations for the report. */
  readonly notes: string[];
  /** Pulls through these agents may be interrupted, and resume when the agent is back. */
  readonly excused: Set<Agent>;
  /** Blobs that cannot be delivered. Their pulls may fail but must not hang. */
  readonly undeliverable: Set<Blob>;
  /** Starts another agent, without pulling through it. */
  addAgent(environment?: Readonly<Record<string, string>>): Promise<Agent>;
  /** Pulls all blobs through the agent, and adds any failure to `findings`. */
  pull(agent: Agent): Promise<void>;
  /**
   * Resolves when the pulls have received this share of their bytes, from 0 to 1, or have ended.
   */
  reached(share: number): Promise<void>;
  /** Registers a cleanup. Cleanups run in reverse order. */
  atEnd(work: () => Promise<void>): void;
}

/** `environment` applies to all agents. */
export async function createWorld(
  folder: string,
  random: Random,
  environment: Readonly<Record<string, string>>,
): Promise<World & { close(): Promise<void> }> {
  const closers: (() => Promise<void>)[] = [];
  const close = async (): Promise<void> => {
    for (const work of closers.splice(0).reverse()) await work();
  };
  try {
    const blobs = createBlobs(random);
    const registry = await startRegistry(blobs);
    closers.push(() => registry.close());
    const supernode = await startSupernode(folder);
    closers.push(() => supernode.kill());
    const agents: Agent[] = [];
    let named = 0;
    const addAgent: World["addAgent"] = async (more = {}) => {
      const index = named;
      named += 1;
      const all = { ...environment, ...more };
      const { invitation } = supernode;
      const given = { name: `agent-${index}`, folder, invitation, environment: all };
      const agent = await startAgent(given);
      closers.push(() => agent.kill());
      agents[index] = agent;
      return agent;
    };
    const count = agentsMin + random.int(agentsSpread);
    await Promise.all(Array.from({ length: count }, () => addAgent()));
    // An agent is ready without a supernode, and would then read a copy of its own.
    for (const { status } of agents)
      await waitFor(
        "a link to the supernode",
        async () => (await status()).supernodes[0]?.reachable,
      );
    const parts = { blobs, registry, agents, findings: [], notes: [], excused: new Set<Agent>() };
    const world = { ...parts, folder, random, supernode, undeliverable: new Set<Blob>(), addAgent };
    return { ...world, ...createPullers(world), atEnd: (work) => void closers.push(work), close };
  } catch (error) {
    await close();
    throw error;
  }
}

type Pulled = Pick<
  World,
  "agents" | "blobs" | "registry" | "findings" | "excused" | "undeliverable"
>;

function createPullers(world: Pulled): Pick<World, "pull" | "reached"> {
  const pulls: Pull[] = [];
  let running = 0;
  return {
    pull: async (agent) => {
      const login = loginOf(users[world.agents.indexOf(agent) % users.length] ?? "");
      const from = { mirror: agent.mirror, registry: world.registry.host, login };
      running += 1;
      const own = world.blobs.map((blob) => createPull(blob, from));
      pulls.push(...own);
      await Promise.all(own.map((pull) => pullWhole(world, agent, pull)));
      running -= 1;
    },
    reached: async (share) => {
      const received = () => pulls.reduce((sum, pull) => sum + pull.received, 0);
      const wanted = () => (pulls.length / world.blobs.length) * bytesOf(world.blobs);
      const isReached = () => running === 0 || received() >= share * wanted();
      await waitFor("the pulls to advance", isReached, { pollMs: 20 });
    },
  };
}

async function pullWhole(world: Pulled, agent: Agent, pull: Pull): Promise<void> {
  const { excused, findings, undeliverable } = world;
  const about = `${agent.name}, ${pull.blob.digest.slice(0, 15)}`;
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    pull.abort();
  }, pullMsMax);
  while (!isWhole(pull) && !isLate) {
    await pull.try();
    if (pull.wrong !== null || pull.broken === null) break;
    if (undeliverable.has(pull.blob)) break;
    if (!excused.has(agent) && !isLate) {
      findings.push(`${about}: a pull was interrupted at ${pull.received}: ${pull.broken}`);
      break;
    }
    await sleep(againMs);
  }
  clearTimeout(timer);
  if (pull.wrong !== null) findings.push(`${about}: ${pull.wrong}`);
  if (isLate) findings.push(`${about}: a pull hung at ${pull.received} for ${pullMsMax} ms`);
}
