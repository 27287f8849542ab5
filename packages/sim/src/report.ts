// Formats the results of a run, as text and as JSON.

import type { Tally } from "./count.ts";
import type { SeedResult } from "./run-seed.ts";
import { sum } from "./simulation.ts";

/** Returns the command that replays a seed. */
export function repeatLine(
  { simulation, seed }: Pick<SeedResult, "simulation" | "seed">,
  commit: string,
): string {
  return `npm run sim -- ${simulation} --seed ${seed}   ${replayComment(commit)}`;
}

/** The same seed makes a different run on another commit or version of Node. */
export function replayComment(commit: string): string {
  return `# at commit ${commit}, on Node ${process.versions.node}`;
}

/** Formats one line for a seed, followed by its problems if it failed. */
export function renderSeed(result: SeedResult, commit: string): string {
  const { simulation, seed, operations, faults, problems, virtualMs, traceHash } = result;
  const line = [
    `${simulation} seed ${seed}`,
    problems.length === 0 ? "ok" : "FAILED",
    `${sum(operations)} operations`,
    renderTally(faults),
    `${(virtualMs / 1000).toFixed(1)} virtual s`,
    `trace ${traceHash.slice(0, 12)}`,
  ].join("  ");
  if (problems.length === 0) return line;
  const details = problems.map((problem) => `    ${problem.replaceAll("\n", "\n    ")}`);
  return [line, ...details, `  replay it with: ${repeatLine(result, commit)}`].join("\n");
}

/** Formats the faults that a failure needs, and the command that injects only those. */
export function renderNeeded(
  { planned, seed, simulation }: Pick<SeedResult, "planned" | "seed" | "simulation">,
  needed: readonly number[],
): string {
  const numbers = needed.length === 0 ? "0" : needed.join(",");
  return [
    `seed ${seed} fails with ${needed.length} of its ${planned.length} faults:`,
    ...needed.map((number) => `    ${number}  ${planned[number - 1]}`),
    `  replay only these: npm run sim -- ${simulation} --seed ${seed} --faults ${numbers}`,
  ].join("\n");
}

function renderTally(tally: Tally): string {
  const parts = [...tally].map(([name, count]) => `${count} ${name}`);
  return parts.length === 0 ? "no faults" : parts.join(", ");
}

export interface Summary {
  readonly simulation: string;
  readonly commit: string;
  readonly node: string;
  readonly firstSeed: number;
  readonly seeds: number;
  readonly failed: readonly { readonly seed: number; readonly problems: readonly string[] }[];
  readonly operations: Readonly<Record<string, number>>;
  readonly faults: Readonly<Record<string, number>>;
  readonly virtualSeconds: number;
  readonly wallSeconds: number;
}

export interface RunFacts {
  readonly simulation: string;
  readonly commit: string;
  readonly node: string;
  readonly firstSeed: number;
}

/** Accumulates totals, so that long runs do not retain each seed's result. */
export class SummaryBuilder {
  readonly #facts: RunFacts;
  readonly #operations = new Map<string, number>();
  readonly #faults = new Map<string, number>();
  readonly #failed: { seed: number; problems: readonly string[] }[] = [];
  #seeds = 0;
  #virtualMs = 0;

  constructor(facts: RunFacts) {
    this.#facts = facts;
  }

  add(result: SeedResult): void {
    this.#seeds += 1;
    this.#virtualMs += result.virtualMs;
    addTally(this.#operations, result.operations);
    addTally(this.#faults, result.faults);
    const { seed, problems } = result;
    if (problems.length > 0) this.#failed.push({ seed, problems });
  }

  finish(wallSeconds: number): Summary {
    return {
      ...this.#facts,
      seeds: this.#seeds,
      failed: this.#failed,
      operations: Object.fromEntries(this.#operations),
      faults: Object.fromEntries(this.#faults),
      virtualSeconds: Math.round(this.#virtualMs / 1000),
      wallSeconds: Math.round(wallSeconds * 10) / 10,
    };
  }
}

export function renderSummary(summary: Summary): string {
  const { simulation, seeds, failed, operations, faults, virtualSeconds, wallSeconds } = summary;
  const total = (counts: Readonly<Record<string, number>>) =>
    Object.values(counts).reduce((all, count) => all + count, 0);
  const told = [
    `${simulation}: ${seeds} seeds`,
    `${total(operations)} operations`,
    `${total(faults)} faults`,
    `${virtualSeconds} virtual s in ${wallSeconds} s`,
  ].join(", ");
  return `${told}\n${seeds - failed.length} passed, ${failed.length} failed, 0 skipped`;
}

function addTally(to: Map<string, number>, tally: Tally): void {
  for (const [name, count] of tally) to.set(name, (to.get(name) ?? 0) + count);
}
