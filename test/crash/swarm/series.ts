// Swarm rounds: real processes pull the same blobs from each other while faults are injected. Each
// round has its own processes and is determined by its seed.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage, type Random } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { interruptions } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import type { Check } from "../command-line.ts";
import { pick } from "../registry/ledger.ts";
import { type Course, type Fault, faults, hostile } from "./faults.ts";
import { createPull } from "./pull.ts";
import { loginOf } from "./registry.ts";
import { createWorld, type World } from "./world.ts";

export interface SwarmSeriesOptions {
  /** The first round's seed. Later rounds count up from it. */
  readonly seed: number;
  readonly rounds: number;
  /** The check to disable in all nodes, to prove that the rounds detect its absence. */
  readonly withoutCheck: Check | null;
}

export interface SwarmRound {
  readonly seed: number;
  readonly faults: readonly string[];
  readonly pullMs: number;
  /** The copies that the registry served of the most-read blob. */
  readonly sourceCopies: number;
  readonly notes: readonly string[];
  /** Empty when the round passed. */
  readonly findings: readonly string[];
  /** The directory with the logs of a failed round, or null. */
  readonly left: string | null;
}

/** One round in this many has two faults. */
const twoFaultsOneIn = 3;
/** An allowance for data that was in flight when a response was aborted. */
const spareCopies = 0.05;
const spareBytes = 1024 * 1024;

export async function* runSwarmRounds(options: SwarmSeriesOptions): AsyncGenerator<SwarmRound> {
  // Without this, the round's nodes would outlive this process.
  for (const signal of interruptions) process.once(signal, () => process.exit(1));
  process.setMaxListeners(0);
  for (let index = 0; index < options.rounds; index++) {
    yield await runRound(options.seed + index, options.withoutCheck);
  }
}

async function runRound(seed: number, withoutCheck: Check | null): Promise<SwarmRound> {
  const random = createSimulatedRandom(seed, "swarm");
  const chosen = chooseFaults(seed, random, withoutCheck);
  const folder = await mkdtemp(join(tmpdir(), `sampan-swarm-${seed}-`));
  const report = { seed, faults: chosen.map(({ name }) => name), pullMs: 0, sourceCopies: 0 };
  let outcome = { ...report, notes: [] as readonly string[], findings: [] as readonly string[] };
  try {
    const world = await createWorld(folder, random, environmentWithout(withoutCheck));
    try {
      const pullMs = await pullThrough(world, chosen);
      const sourceCopies = checkBooks(world, chosen);
      outcome = { ...report, pullMs, sourceCopies, notes: world.notes, findings: world.findings };
    } finally {
      await world.close();
    }
  } catch (error) {
    outcome = { ...outcome, findings: [...outcome.findings, errorMessage(error)] };
  }
  if (outcome.findings.length > 0) return { ...outcome, left: folder };
  await rm(folder, { recursive: true });
  return { ...outcome, left: null };
}

/** Consecutive seeds cycle through all faults. */
function chooseFaults(seed: number, random: Random, withoutCheck: Check | null): readonly Fault[] {
  if (withoutCheck !== null) return [exploits[withoutCheck]];
  const isRoot = process.getuid?.() === 0;
  const possible = faults.filter(({ needsRoot }) => needsRoot !== true || isRoot);
  const first = possible[seed % possible.length];
  if (first === undefined || random.int(twoFaultsOneIn) > 0)
    return first === undefined ? [] : [first];
  const second = pick(
    random,
    possible.filter((other) => canMeet(first, other)),
  );
  return second === undefined ? [first] : [first, second];
}

/** The malicious peer that exploits each missing check. */
const exploits: Readonly<Record<Check, Fault>> = {
  hashes: hostile("a peer sends corrupt pieces", "corrupt"),
  tickets: hostile("a peer presents stolen tickets", "steals"),
};

function canMeet({ touches }: Fault, other: Fault): boolean {
  const centre = ["supernode", "source"];
  return touches !== other.touches && !(centre.includes(touches) && centre.includes(other.touches));
}

function environmentWithout(check: Check | null): Record<string, string> {
  if (check === null) return {};
  const module = join(root, "test", "dist", "crash", "swarm", "without-check.js");
  return { NODE_OPTIONS: `--import=${module}`, CRASH_WITHOUT_CHECK: check };
}

/** Returns the milliseconds until all pulls had finished. */
async function pullThrough(world: World, chosen: readonly Fault[]): Promise<number> {
  const courses: Course[] = [];
  // Joining needs the supernode, so its faults start last.
  const isLast = ({ touches }: Fault) => (touches === "supernode" ? 1 : 0);
  for (const fault of chosen.toSorted((a, b) => isLast(a) - isLast(b))) {
    courses.push(await fault.begin(world));
  }
  const share = 0.1 + world.random.fraction() / 2;
  const began = performance.now();
  const present = world.agents.filter((agent) => agent.isAlive());
  const pulls = Promise.all(present.map((agent) => world.pull(agent)));
  await world.reached(share);
  await Promise.all([pulls, intrude(world), ...courses.map(({ inject }) => inject?.())]);
  const pullMs = Math.round(performance.now() - began);
  await intrude(world);
  for (const { check } of courses) check?.();
  return pullMs;
}

const intrusionMs = 3_000;

/** Checks that an unauthorized client gets no byte of a private blob, even if the agent has it. */
async function intrude(world: World): Promise<void> {
  const { agents, blobs, findings, registry } = world;
  const secret = blobs.find(({ repository }) => repository.startsWith("private/"));
  if (secret === undefined) return;
  const logins = [null, loginOf("unknown")];
  const tries = agents.flatMap(({ mirror }) =>
    logins.map((login) => createPull(secret, { mirror, registry: registry.host, login })),
  );
  const all = Promise.all(tries.map((pull) => pull.try()));
  await Promise.race([all, sleep(intrusionMs)]);
  for (const pull of tries) pull.abort();
  await all;
  const bytes = tries.reduce((sum, { received }) => sum + received, 0);
  if (bytes > 0) findings.push(`${bytes} bytes were served to unauthorized clients`);
}

/** Checks the source traffic. Returns the copies served of the most-read blob. */
function checkBooks(world: World, chosen: readonly Fault[]): number {
  const { blobs, findings, registry } = world;
  const copiesMax = Math.max(1, ...chosen.map((fault) => fault.copiesMax?.(world) ?? 1));
  const copies = blobs.map(({ content, digest }) => {
    const given = registry.given(digest);
    const most = (copiesMax + spareCopies) * content.length + spareBytes;
    const count = given / content.length;
    if (given > most) findings.push(`${count.toFixed(2)} copies of ${digest} were read`);
    return count;
  });
  return Math.max(...copies);
}
