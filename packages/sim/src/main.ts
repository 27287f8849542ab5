// `npm run sim`: runs seeds of a simulation and prints the replay command for each failure. Exits
// with 1 if a seed failed and with 2 for a usage error.

import { execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { type CommandLine, parseCommandLine, repeatedAs, seedMax, usage } from "./command-line.ts";
import { shrinkFaults } from "./faults/shrink.ts";
import { growthMain } from "./growth/main.ts";
import { renderNeeded, renderSeed, renderSummary, SummaryBuilder } from "./report.ts";
import type { SeedResult } from "./run-seed.ts";
import { runSeeds, SeedWorker } from "./seed-workers.ts";
import { findSimulation } from "./simulations/index.ts";
import { swarmMain } from "./swarm/main.ts";

/** Shrinking a failure should not take longer than finding it. */
const shrinkingMsMax = 60_000;
const shrinkingRunsMax = 100;

async function main(args: readonly string[]): Promise<number> {
  if (args[0] === "swarm") return swarmMain(args.slice(1), currentCommit());
  if (args[0] === "growth") return growthMain(args.slice(1));
  const parsed = parseCommandLine(args);
  if (parsed.type === "help") {
    console.log(usage());
    return 0;
  }
  const name = parsed.type === "run" ? parsed.command.name : "";
  const simulation = findSimulation(name);
  if (parsed.type === "wrong" || simulation === null) {
    const why = parsed.type === "wrong" ? parsed.why : `unknown simulation ${name}`;
    console.error(`${why}\n\n${usage()}`);
    return 2;
  }
  return runAll(parsed.command);
}

async function runAll(command: CommandLine): Promise<number> {
  const commit = currentCommit();
  const firstSeed = command.seed ?? randomInt(seedMax);
  const simulation = repeatedAs(command);
  const summary = new SummaryBuilder({ simulation, commit, node: process.version, firstSeed });
  const startedMs = performance.now();
  const seeds = seedsFrom(firstSeed, command);
  let failed: SeedResult | null = null;
  const { faults: only, log, processes } = command;
  await runSeeds(command, { seeds, processes, only, log }, (result) => {
    summary.add(result);
    for (const line of result.log) console.log(line);
    console.log(renderSeed(result, commit));
    if (result.problems.length > 0) failed ??= result;
  });
  if (failed !== null && only === null && !log) await explain(command, failed);
  const finished = summary.finish((performance.now() - startedMs) / 1000);
  console.log(renderSummary(finished));
  if (command.json !== null) writeFileSync(command.json, `${JSON.stringify(finished, null, 2)}\n`);
  return finished.failed.length > 0 ? 1 : 0;
}

/** Finds and prints the faults that the first failed seed needs. */
async function explain(command: CommandLine, { planned, seed }: SeedResult): Promise<void> {
  if (planned.length === 0) return;
  const endMs = performance.now() + shrinkingMsMax;
  let worker: SeedWorker | null = null;
  const fails = async (only: readonly number[]): Promise<boolean> => {
    if (performance.now() > endMs) return false;
    worker ??= new SeedWorker(command);
    const result = await worker.run({ seed, only });
    // The worker process exited.
    if (result === null) worker = null;
    return result === null || result.problems.length > 0;
  };
  const needed = await shrinkFaults({ count: planned.length, runsMax: shrinkingRunsMax, fails });
  (worker as SeedWorker | null)?.end();
  console.log(renderNeeded({ simulation: repeatedAs(command), seed, planned }, needed));
}

/** Yields consecutive seeds until the count or the time limit is reached. */
function* seedsFrom(first: number, { count, minutes }: CommandLine): Generator<number> {
  const endMs = minutes === null ? Number.POSITIVE_INFINITY : performance.now() + minutes * 60_000;
  for (let started = 0; count === null || started < count; started += 1) {
    if (performance.now() >= endMs) return;
    yield (first + started) % (seedMax + 1);
  }
}

/** Marks a dirty working tree, because the commit alone then does not reproduce the run. */
function currentCommit(): string {
  const git = (...args: string[]): string =>
    execFileSync("git", args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim();
  try {
    const isChanged = git("status", "--porcelain", "--untracked-files=no") !== "";
    return `${git("rev-parse", "--short=12", "HEAD")}${isChanged ? " with changes" : ""}`;
  } catch {
    return "unknown";
  }
}

process.exitCode = await main(process.argv.slice(2));
