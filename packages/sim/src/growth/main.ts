// `npm run sim -- growth`: exits with 1 if stored bytes keep growing, and with 2 for a usage error.

import { parseArgs } from "node:util";
import { errorMessage } from "@sampan/env";
import { seedMax } from "../command-line.ts";
import { type GrowthSettings, playGrowth } from "./play.ts";
import { findGrowth, renderTrend } from "./trend.ts";

const usage = `usage: npm run sim -- growth [OPTIONS]

  --years N    how long the registry runs (default 5)
  --rounds N   rounds of work in each year (default 6)
  --seed N     (default 1)`;

export async function growthMain(args: readonly string[]): Promise<number> {
  if (args.includes("--help")) {
    console.log(usage);
    return 0;
  }
  let settings: GrowthSettings;
  try {
    settings = parseSettings(args);
  } catch (error) {
    console.error(`${errorMessage(error)}\n\n${usage}`);
    return 2;
  }
  const growth = await playGrowth(settings);
  console.log(renderTrend(growth.years));
  const problems = [...growth.problems, ...findGrowth(growth.years)];
  for (const problem of problems) console.error(problem);
  const failed = problems.length > 0 ? 1 : 0;
  console.log(`${1 - failed} passed, ${failed} failed, 0 skipped`);
  return failed;
}

function parseSettings(args: readonly string[]): GrowthSettings {
  const option = (value: string) => ({ type: "string", default: value }) as const;
  const options = { years: option("5"), rounds: option("6"), seed: option("1") };
  const { values } = parseArgs({ args: [...args], options });
  const whole = (name: keyof typeof options, min: number, max: number) => {
    const value = Number(values[name]);
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw new Error(`--${name} must be a whole number from ${min} to ${max}`);
  };
  return {
    years: whole("years", 4, 50),
    roundsPerYear: whole("rounds", 2, 52),
    seed: whole("seed", 0, seedMax),
  };
}
