// `npm run clients -- differential`: sends the same seeded sequences of requests to TiKV and to Sampan.

import { randomInt } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { errorMessage } from "@sampan/env";
import { interruptions } from "../../harness/command.ts";
import { missingTikv } from "../../harness/tikv.ts";
import { createEnds } from "../suite.ts";
import { type Comparison, report } from "./compare.ts";
import { clusters, type Kind, kindOf, kinds } from "./kinds.ts";
import { record } from "./recording.ts";
import { type Plan, runPlan } from "./run.ts";
import { startServers } from "./servers.ts";

const countMax = 100_000;
const usage = `usage: BENCH_TIKV=FOLDER npm run clients -- differential [KIND…] [OPTION…]

Compares Sampan's store with the TiKV whose tikv-server and pd-server are in FOLDER.

Kinds of sequences (default: all):
${kinds.map(({ name }) => `  ${name}`).join("\n")}

  --seed N    default: a random one
  --count N   the number of sequences, before those of other kinds are left out; default: 1000,
              at most ${countMax}
  --first N   the number of the first sequence; default: 0
  --record    add the sequences that show something new to those that npm test replays
`;

interface Options extends Plan {
  readonly record: boolean;
}

process.exitCode = await main(readOptions());

async function main(options: Options): Promise<number> {
  const missing = missingTikv();
  if (missing !== null) {
    console.log(`skip ${missing}\n0 passed, 0 failed, 1 skipped`);
    return process.env["BENCH_TIKV"] ? 1 : 0;
  }
  console.log(`seed ${options.seed}`);
  const { results, failures } = await runClusters(options);
  const unlisted = new Map<string, Comparison[]>();
  const listed = new Map<string, number>();
  for (const result of results.toSorted((a, b) => a.steps.length - b.steps.length)) {
    const name = result.unlisted?.name;
    if (name !== undefined) unlisted.set(name, [...(unlisted.get(name) ?? []), result]);
    for (const { reason } of new Set(result.listed))
      listed.set(reason, 1 + (listed.get(reason) ?? 0));
  }
  for (const [shortest, ...others] of unlisted.values()) {
    if (shortest) console.log(`\nFAIL ${others.length + 1} times: ${report(shortest)}`);
  }
  console.log("\nSequences with a listed difference:");
  for (const [reason, count] of listed) console.log(`${`${count}`.padStart(7)}  ${reason}`);
  if (options.record) console.log(`recorded ${await record(results)} sequences`);
  const steps = results.reduce((sum, result) => sum + result.steps.length, 0);
  const cut = results.filter((result) => result.steps.length < result.script.steps.length).length;
  console.log(`compared ${steps} steps; ${cut} sequences ended early, at a difference`);
  const different = [...unlisted.values()].flat().length;
  console.log(`${results.length - different} passed, ${different + failures} failed, 0 skipped`);
  return different + failures === 0 ? 0 : 1;
}

/** The clusters run at the same time. `failures` counts those that stopped early. */
async function runClusters(plan: Plan): Promise<{ results: Comparison[]; failures: number }> {
  const results: Comparison[] = [];
  const used = new Set([...plan.numbers.keys()].map(({ space }) => space));
  const runs = clusters.map(async (all) => {
    const spaces = all.filter((space) => used.has(space));
    if (spaces[0] === undefined) return true;
    const folder = await mkdtemp(join(tmpdir(), "sampan-differential-"));
    const ends = createEnds();
    for (const signal of interruptions) process.on(signal, () => void ends.run());
    try {
      const endpoints = await startServers(spaces[0].api, { folder, atEnd: ends.add });
      for (const space of spaces) {
        for await (const result of runPlan(plan, space, endpoints)) results.push(result);
        console.log(`done with ${space.mode} keys in API ${space.api}`);
      }
    } catch (error) {
      console.log(`FAIL ${errorMessage(error)}\n     the logs and the data are in ${folder}`);
      return false;
    } finally {
      await ends.run();
    }
    await rm(folder, { recursive: true });
    return true;
  });
  const failures = (await Promise.all(runs)).filter((isComplete) => !isComplete).length;
  return { results, failures };
}

function readOptions(): Options {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        seed: { type: "string", default: `${randomInt(1_000_000)}` },
        count: { type: "string", default: "1000" },
        first: { type: "string", default: "0" },
        record: { type: "boolean", default: false },
        help: { type: "boolean", default: false },
      },
    });
    if (values.help) {
      process.stdout.write(usage);
      process.exit(0);
    }
    const whole = (name: "seed" | "count" | "first", min: number, max: number): number => {
      const value = /^\d+$/.test(values[name]) ? Number(values[name]) : Number.NaN;
      if (value >= min && value <= max) return value;
      throw new Error(`--${name} must be a whole number from ${min} to ${max}`);
    };
    const unknown = positionals.find((name) => !kinds.some((kind) => kind.name === name));
    if (unknown !== undefined) throw new Error(`there is no kind ${unknown}`);
    const [seed, first] = [whole("seed", 0, 2 ** 31), whole("first", 0, 2 ** 31)];
    const end = first + whole("count", 1, countMax);
    const numbers = new Map<Kind, number[]>();
    for (let number = first; number < end; number++) {
      const kind = kindOf(seed, number);
      if (positionals.length > 0 && !positionals.includes(kind.name)) continue;
      if (numbers.get(kind)?.push(number) === undefined) numbers.set(kind, [number]);
    }
    return { seed, numbers, record: values.record };
  } catch (error) {
    process.stderr.write(`${errorMessage(error)}\n${usage}`);
    return process.exit(2);
  }
}
