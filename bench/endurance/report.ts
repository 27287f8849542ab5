// Prints the progress and the verdict of a run, and saves its samples.

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { type Tally, wasServed } from "./pace.ts";
import type { Sample } from "./servers.ts";
import { type Measure, measures, trendsOf } from "./trend.ts";

export interface Run {
  readonly node: string;
  readonly minutes: number;
  readonly leakBytes: number;
  readonly load: Tally[];
  /** By the name of the process. */
  readonly samples: Record<string, (Sample & { readonly atSeconds: number })[]>;
}

/** They rise and fall with compactions. Far more show a leaked iterator or a stalled compaction. */
const sstFilesMax = 50;

const labels = {
  heapBytes: "heap",
  bufferBytes: "buffers",
  nativeBytes: "native",
  otherBytes: "other RSS",
  descriptors: "descriptors",
};

export function printProgress({ minutes, load, samples }: Run, atSeconds: number): void {
  const done = load.map((tally) => `${tally.done} ${tally.name}`).join(", ");
  console.log(`minute ${(atSeconds / 60).toFixed(1)} of ${minutes}: ${done}`);
  for (const [name, series] of Object.entries(samples)) {
    const cells = measures.map(
      (each) => `${labels[each]} ${format(each, series.at(-1)?.[each] ?? 0)}`,
    );
    console.log(`  ${name.padEnd(10)} ${cells.join("   ")}`);
  }
}

/** Prints and saves the verdict. Returns whether the run has passed. */
export function conclude(run: Run, file: string): boolean {
  const trends = Object.entries(run.samples).flatMap(([name, series]) =>
    trendsOf(series).map((trend) => ({ name, ...trend })),
  );
  const verdicts: boolean[] = [];
  const print = (isOk: boolean, name: string, text: string): void => {
    verdicts.push(isOk);
    console.log(`${isOk ? "    " : "FAIL"} ${name.padEnd(10)} ${text}`);
  };
  console.log("\nGrowth after the warm-up:");
  for (const { name, measure, first, last, growthPerMinute, limitPerMinute, isLevel } of trends) {
    const change = `${format(measure, first)} to ${format(measure, last)}`;
    const growth = `${formatRate(measure, growthPerMinute).padStart(10)} a minute`;
    const limit = `limit ${formatRate(measure, limitPerMinute)}`;
    print(isLevel, name, `${labels[measure].padEnd(11)} ${change} ${growth} (${limit})`);
  }
  console.log("\nOpen table files, at most:");
  for (const [name, series] of Object.entries(run.samples)) {
    const most = Math.max(...series.map(({ sstFiles }) => sstFiles));
    if (most > 0) print(most <= sstFilesMax, name, String(most));
  }
  console.log("\nLoad:");
  for (const tally of run.load) {
    const { name, done, skipped, failed, wrong } = tally;
    print(
      wasServed(tally),
      name,
      `${done} done, ${skipped} skipped, ${failed} failed, ${wrong} wrong`,
    );
  }
  const failures = verdicts.filter((isOk) => !isOk).length;
  save({ isPassed: failures === 0, trends, ...run }, file);
  console.log(`\nThe samples are in ${file}`);
  console.log(`${verdicts.length - failures} passed, ${failures} failed, 0 skipped`);
  return failures === 0;
}

export function save(result: object, file: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify(result, null, 2)}\n`);
}

function format(measure: Measure, value: number): string {
  return (measure === "descriptors" ? String(value) : `${(value / 1e6).toFixed(1)} MB`).padStart(9);
}

function formatRate(measure: Measure, value: number): string {
  return measure === "descriptors" ? value.toFixed(2) : `${Math.round(value / 1e3)} kB`;
}
