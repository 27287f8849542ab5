// The faults of swarm rounds, each with the number of source reads that it allows.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { sampanProgram } from "../../clients/registry/registry-under-test.ts";
import { receivedBytes } from "../../clients/swarm/cluster.ts";
import { run, tryRun } from "../../harness/command.ts";
import { pick } from "../registry/ledger.ts";
import { bytesOf } from "./blobs.ts";
import { type Misbehaviour, startHostile } from "./hostile.ts";
import type { Agent } from "./nodes.ts";
import { partMsSlow, users } from "./registry.ts";
import type { World } from "./world.ts";

export interface Fault {
  readonly name: string;
  /**
   * Two faults of a round affect different things. The source and the supernode never fail
   * together.
   */
  readonly touches: "supernode" | "source" | "agent" | "peer";
  readonly needsRoot?: boolean;
  /** The copies of a blob that the registry may serve. Defaults to 1. */
  readonly copiesMax?: (world: World) => number;
  /** Runs before the pulls start. */
  readonly begin: (world: World) => Promise<Course> | Course;
}

export interface Course {
  /** Runs during the pulls. */
  readonly inject?: () => Promise<void> | void;
  /** Runs after the pulls and adds any further findings. */
  readonly check?: () => void;
}

/** Without a supernode, each agent reads from the source what its neighbours lack. */
const copyEach = ({ agents }: World): number => 1 + agents.length;

export const faults: readonly Fault[] = [
  { name: "a third of the agents is killed", touches: "agent", begin: killThird },
  {
    name: "the supernode is killed",
    touches: "supernode",
    copiesMax: copyEach,
    begin: ({ random, registry, supernode }) => {
      registry.quirks.partMs = partMsSlow;
      const inject = async (): Promise<void> => {
        await supernode.kill();
        await sleep(random.int(3_000));
        await supernode.start();
      };
      return { inject };
    },
  },
  hostile("a peer sends corrupt pieces", "corrupt"),
  {
    name: "the source serves each blob once",
    touches: "source",
    begin: ({ registry: { quirks } }) => {
      quirks.givesOnce = true;
      return {};
    },
  },
  { name: "agents start late", touches: "agent", begin: holdBack },
  hostile("a peer lacks what it claims", "lacks"),
  {
    name: "the supernode hangs",
    touches: "supernode",
    copiesMax: copyEach,
    begin: ({ registry, supernode }) => {
      registry.quirks.partMs = partMsSlow;
      return { inject: () => supernode.signal("SIGSTOP") };
    },
  },
  {
    name: "the source ignores ranges",
    touches: "source",
    // A range request also receives everything before the range.
    copiesMax: () => 2,
    begin: ({ registry: { quirks } }) => {
      quirks.withoutRanges = true;
      return {};
    },
  },
  hostile("a peer sends a byte a second", "trickles"),
  {
    // That agent reads the source directly, and so fails if the source does.
    name: "the disk of an agent is full",
    touches: "source",
    needsRoot: true,
    copiesMax: () => 2,
    begin: fillDisk,
  },
  {
    name: "all agents pull while the supernode is down",
    touches: "supernode",
    copiesMax: copyEach,
    begin: async ({ supernode }) => {
      await supernode.kill();
      return {};
    },
  },
  hostile("a peer presents stolen tickets", "steals"),
  {
    name: "the source rejects one user",
    touches: "source",
    copiesMax: () => 2,
    begin: ({ random, registry: { cut, quirks } }) => {
      quirks.partMs = partMsSlow;
      const inject = (): void => {
        quirks.revoked.add(pick(random, users) ?? "");
        cut();
      };
      return { inject };
    },
  },
  { name: "two agents share a directory", touches: "agent", begin: startTwice },
  {
    name: "the source reports a wrong length",
    touches: "source",
    copiesMax: copyEach,
    begin: ({ blobs, random, registry, undeliverable }) => {
      const blob = pick(random, blobs);
      if (blob === undefined) return {};
      registry.quirks.lengthOff.set(blob.digest, random.int(2) === 0 ? 1_000 : -1_000);
      undeliverable.add(blob);
      return {};
    },
  },
  {
    name: "an agent hangs",
    touches: "agent",
    begin: (world) => ({
      inject: async () => {
        for (const agent of someAgents(world, 1)) {
          world.excused.add(agent);
          agent.signal("SIGSTOP");
          // Its watchdog kills it.
          await agent.ended();
          await agent.start();
        }
      },
    }),
  },
];

function someAgents({ agents, random }: World, count: number): readonly Agent[] {
  const first = random.int(agents.length);
  return [...agents.slice(first), ...agents.slice(0, first)].slice(0, count);
}

/** Pieces in flight when a node is killed are fetched again. This allows sixteen. */
const inFlightBytes = 1024 * 1024;

function killThird(world: World): Course {
  const { blobs, excused, findings, notes } = world;
  const kill = async (agent: Agent): Promise<void> => {
    excused.add(agent);
    const before = receivedBytes(await agent.status());
    await agent.kill();
    await agent.start();
    await world.reached(1);
    const again = before + receivedBytes(await agent.status()) - bytesOf(blobs);
    notes.push(`${agent.name} fetched ${Math.max(0, again)} bytes again`);
    if (again <= inFlightBytes) return;
    findings.push(`${agent.name} fetched ${again} bytes again after it was killed`);
  };
  return {
    inject: async () => {
      const victims = someAgents(world, Math.floor(world.agents.length / 3));
      await Promise.all(victims.map(kill));
    },
  };
}

/** The late agents join in advance, so that they can start while the supernode is down. */
async function holdBack(world: World): Promise<Course> {
  const late = [await world.addAgent(), await world.addAgent()];
  for (const agent of late) await agent.kill();
  return {
    inject: async () => {
      await Promise.all(late.map((agent) => agent.start()));
      await Promise.all(late.map((agent) => world.pull(agent)));
    },
  };
}

/** In half of the rounds the agent's cache limit is larger than its disk. */
async function fillDisk({ addAgent, atEnd, folder, random }: World): Promise<Course> {
  const disk = join(folder, "small-disk");
  await run("mkdir", [disk]);
  await run("mount", ["-t", "tmpfs", "-o", "size=3m", "tmpfs", disk]);
  atEnd(async () => void (await run("umount", ["--lazy", disk])));
  const cache = random.int(2) === 0 ? {} : { SAMPAN_CACHE: "64MiB" };
  await addAgent({ SAMPAN_DATA: join(disk, "data"), ...cache });
  return {};
}

const refusalMsMax = 20_000;

function startTwice(world: World): Course {
  const inject = async (): Promise<void> => {
    const [agent] = someAgents(world, 1);
    const environment = {
      SAMPAN_DATA: agent?.data ?? "",
      SAMPAN_LISTEN: "127.0.0.1:0",
      SAMPAN_PIECES_LISTEN: "127.0.0.1:0",
      SAMPAN_ADMIN_LISTEN: "off",
    };
    const args = [sampanProgram(), "serve", "agent"];
    const second = await tryRun(process.execPath, args, { environment, timeoutMs: refusalMsMax });
    const isTold =
      second.code !== 0 && second.code !== null && /in use|another/.test(second.stderr);
    if (isTold) return;
    const said = `exit ${second.code}: ${second.stderr.slice(-300)}`;
    world.findings.push(`a second agent on one directory was not rejected: ${said}`);
  };
  return { inject };
}

export function hostile(name: string, misbehaviour: Misbehaviour): Fault {
  const begin = async (world: World): Promise<Course> => {
    const { atEnd, blobs, findings, folder, notes, supernode } = world;
    const directory = join(folder, "hostile");
    const node = await startHostile({
      misbehaviour,
      blobs,
      directory,
      invitation: supernode.invitation,
    });
    atEnd(() => node.close());
    return {
      check: () => {
        notes.push(`${node.chances} malicious actions`);
        if (node.stolenBytes === 0) return;
        findings.push(`${node.stolenBytes} bytes were served for stolen tickets`);
      },
    };
  };
  return { name, touches: "peer", begin };
}
