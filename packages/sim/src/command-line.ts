// Parses the command line of `npm run sim`.

import { availableParallelism } from "node:os";
import { simulations } from "./simulations/index.ts";

export interface CommandLine {
  readonly name: string;
  /** The first seed, or null for a random one. */
  readonly seed: number | null;
  /** The number of consecutive seeds, or null to run until `minutes` have passed. */
  readonly count: number | null;
  readonly minutes: number | null;
  /** The number of seeds that run in parallel. */
  readonly processes: number;
  readonly json: string | null;
  /** The safeguard of the product to disable. */
  readonly without: string | null;
  /** The numbers of the faults to inject, as a failure report lists them. Null means all. */
  readonly faults: readonly number[] | null;
  /** Prints the logs of each seed's processes. */
  readonly log: boolean;
}

export type Parsed =
  | { readonly type: "run"; readonly command: CommandLine }
  | { readonly type: "help" }
  | { readonly type: "wrong"; readonly why: string };

export const seedMax = 2 ** 31 - 1;
/** The number of seeds if the command line gives neither a seed nor a count. */
const countDefault = 20;

const options = ["seed", "count", "minutes", "processes", "json", "without", "faults"] as const;
type Option = (typeof options)[number];

export function usage(): string {
  const names = simulations.map(({ name, summary }) => `  ${name.padEnd(12)} ${summary}`);
  return [
    "usage: npm run sim -- NAME [--seed N] [--count N] [--minutes M] [--processes N]",
    "                      [--json FILE] [--without CHECK] [--faults N,…] [--log]",
    "",
    ...names,
    "  growth       stored bytes over years of churn; for its options, see growth --help",
    "  swarm        P2P distribution of an image; for its options, see swarm --help",
    "",
    "  --seed N         first seed (default: random)",
    `  --count N        number of seeds (default: 1 with --seed, otherwise ${countDefault})`,
    "  --minutes M      run seeds for this many minutes",
    "  --processes N    number of seeds to run in parallel (default: one per core)",
    "  --json FILE      write the result as JSON",
    "  --faults N,…     with --seed: inject only these faults from a failure report (0: none)",
    "  --log            print the logs of all processes and each injected fault",
    "  --without CHECK  disable one safeguard of the product; some seeds must then fail",
    ...simulations.flatMap(({ name, checks }) =>
      checks === undefined ? [] : checkLines(name, checks),
    ),
  ].join("\n");
}

function checkLines(name: string, checks: Readonly<Record<string, string>>): string[] {
  const lines = Object.entries(checks).map(([check, then]) => `      ${check.padEnd(11)} ${then}`);
  return [`    ${name}:`, ...lines];
}

export function parseCommandLine(args: readonly string[]): Parsed {
  if (args.includes("--help")) return { type: "help" };
  const given = new Map<Option, string>();
  const names: string[] = [];
  for (let index = 0; index < args.length; index += 1) {
    const arg = args[index] ?? "";
    if (arg === "--log") continue;
    if (!arg.startsWith("--")) {
      names.push(arg);
      continue;
    }
    const option = options.find((name) => arg === `--${name}`);
    const value = args[index + 1];
    if (option === undefined) return { type: "wrong", why: `unknown option ${arg}` };
    if (value === undefined) return { type: "wrong", why: `${arg} needs a value` };
    given.set(option, value);
    index += 1;
  }
  const [name, more] = names;
  if (name === undefined) return { type: "wrong", why: "missing simulation name" };
  if (more !== undefined)
    return { type: "wrong", why: `unexpected argument ${more}: give one simulation` };
  return commandOf(name, given, args.includes("--log"));
}

function commandOf(name: string, given: ReadonlyMap<Option, string>, log: boolean): Parsed {
  const seed = numberOf(given.get("seed"), { min: 0, max: seedMax });
  const count = numberOf(given.get("count"), { min: 1, max: 1_000_000 });
  const minutes = numberOf(given.get("minutes"), { min: 1, max: 10_000 });
  const processes = numberOf(given.get("processes"), { min: 1, max: 1_000 });
  for (const [option, value] of Object.entries({ seed, count, minutes, processes })) {
    if (value === "wrong")
      return { type: "wrong", why: `--${option} is not an integer or is out of range` };
  }
  const without = given.get("without") ?? null;
  const checks = simulations.find((simulation) => simulation.name === name)?.checks ?? {};
  if (without !== null && !Object.hasOwn(checks, without)) {
    return { type: "wrong", why: `${name} has no check ${without}` };
  }
  const faults = given.get("faults") ?? null;
  if (faults !== null && (seed === null || !/^\d{1,6}(,\d{1,6})*$/.test(faults))) {
    return { type: "wrong", why: "--faults requires --seed and a list of numbers, such as 3,17" };
  }
  const whole = (value: number | "wrong" | null) => (value === "wrong" ? null : value);
  const byDefault = seed === null ? countDefault : 1;
  const isEndless = count === null && minutes !== null;
  return {
    type: "run",
    command: {
      name,
      seed: whole(seed),
      count: isEndless ? null : (whole(count) ?? byDefault),
      minutes: whole(minutes),
      processes: whole(processes) ?? availableParallelism(),
      json: given.get("json") ?? null,
      without,
      log,
      faults: faults === null ? null : faults.split(",").map(Number),
    },
  };
}

/** Returns the simulation's name and options for the replay command. */
export function repeatedAs({ name, without }: Pick<CommandLine, "name" | "without">): string {
  return without === null ? name : `${name} --without ${without}`;
}

function numberOf(
  text: string | undefined,
  range: { readonly min: number; readonly max: number },
): number | "wrong" | null {
  if (text === undefined) return null;
  const number = Number(text);
  const isWhole = /^\d+$/.test(text) && number >= range.min && number <= range.max;
  return isWhole ? number : "wrong";
}
