// Samples Sampan's processes with `perf` and attributes each sample to a category.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isInstalled, launch, tryRunSync } from "#harness/command";
import { categoryOf } from "./profile-categories.ts";
import { type BenchOptions, BenchRefusal, median, type Row, row } from "./result.ts";

const samplesPerSecond = "999";

/** The environment in which Node writes JavaScript symbols for `perf`. */
export const withSymbols = { NODE_OPTIONS: "--perf-basic-prof" };

/** Deletes the symbol files, which V8 writes to /tmp regardless of TMPDIR and never removes. */
export function removeSymbols(pids: readonly number[]): void {
  for (const pid of pids) rmSync(`/tmp/perf-${pid}.map`, { force: true });
}

export function perfMissing(): string | null {
  return isInstalled("perf") ? null : "perf is missing: apt-get install linux-perf";
}

interface ProfiledWork {
  readonly name: string;
  /** Round 0 is the warm-up, and is not sampled. */
  round(round: number): Promise<unknown>;
}

/** Returns each category's median share of the CPU samples in percent, largest first. */
export async function profile(
  pids: readonly number[],
  work: ProfiledWork,
  { rounds: roundCount, warmUp }: BenchOptions,
): Promise<Row[]> {
  await warmUp.run(work.name, [pids.join()], () => work.round(0));
  const rounds: Map<string, number>[] = [];
  for (let round = 1; round <= roundCount; round += 1) {
    rounds.push(await sampled(pids, () => work.round(round)));
    console.error(`${work.name}: round ${round} of ${roundCount}`);
  }
  const categories = new Set(rounds.flatMap((shares) => [...shares.keys()]));
  return [...categories]
    .map((category) => {
      const figures = rounds.map((shares) => shares.get(category) ?? 0);
      const what = { work: `${work.name}: ${category}`, unit: "% of CPU", better: "less" } as const;
      return row({ ...what, rounds: roundCount }, [median(figures)], null);
    })
    .filter((each) => each.ours >= 0.5)
    .sort((a, b) => b.ours - a.ours);
}

async function sampled(
  pids: readonly number[],
  work: () => Promise<unknown>,
): Promise<Map<string, number>> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-perf-"));
  const data = join(directory, "perf.data");
  try {
    const args = ["record", "-F", samplesPerSecond, "-o", data, "-p", pids.join(",")];
    const recorder = launch("perf", args);
    // perf does not signal when it has attached. Missing the start affects all categories equally.
    await new Promise((resolve) => setTimeout(resolve, 500));
    await work().finally(() => recorder.kill("SIGINT"));
    return shares(data);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function shares(data: string): Map<string, number> {
  const fields = ["--fields", "comm,ip,sym,dso", "--ns"];
  const script = tryRunSync("perf", ["script", "-i", data, ...fields]);
  if (script.code !== 0) throw new BenchRefusal(`perf script failed:\n${script.stderr}`);
  const lines = script.stdout.split("\n").filter((line) => line.trim() !== "");
  if (lines.length === 0)
    throw new BenchRefusal("perf took no samples: is the kernel's PMU there?");
  const counts = new Map<string, number>();
  for (const line of lines) {
    const category = categoryOf(line);
    counts.set(category, (counts.get(category) ?? 0) + 1);
  }
  return new Map([...counts].map(([category, count]) => [category, (100 * count) / lines.length]));
}
