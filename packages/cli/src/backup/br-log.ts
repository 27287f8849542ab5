// `sampan backup verify` for a location that `br log start` wrote.

import { type Destination, listBackups } from "@sampan/backup";
import { CommandFailure } from "../failure.ts";
import { printJson } from "../output.ts";
import type { Terminal } from "../terminal.ts";
import { describeRanges, rangeJson } from "./log-times.ts";
import { plural, type StoredOptions, type Work } from "./with-destination.ts";

const problemsShownMax = 100;

/** Returns true if the location has BR's files, and no backup of Sampan's own. */
export async function isOfBr(destination: Destination): Promise<boolean> {
  // The check of Sampan's own backups explains a location that cannot be read.
  if (!(await hasBrFiles(destination).catch(() => false))) return false;
  // The listing fails for a location that has only the files of another program.
  return (await listBackups(destination).catch(() => [])).length === 0;
}

async function hasBrFiles(destination: Destination): Promise<boolean> {
  for await (const _ of destination.list("v1/global_checkpoint/")) return true;
  return (await destination.size("backupmeta")) !== null;
}

export async function verifyBr(
  terminal: Terminal,
  { destination, line, signal }: Work,
  options: StoredOptions,
): Promise<void> {
  const { verifyBrLog } = await import("@sampan/server/br-log");
  const onProgress = (done: number, total: number): void => line.show(`files: ${done} of ${total}`);
  const report = await verifyBrLog(destination, onProgress, signal);
  line.close();
  const { files } = report;
  const problemCount = report.problems.length;
  const problems = report.problems.slice(0, problemsShownMax);
  const ranges = report.ranges.map(({ restoreTs, startTs }) => ({ from: startTs, to: restoreTs }));
  if (options.json === true) {
    printJson(terminal, { files, problemCount, problems, ranges: ranges.map(rangeJson) });
  } else {
    const result = problemCount === 0 ? [`BR's log is intact: ${plural(files, "file")}`] : problems;
    const times = ranges.length === 0 ? ["no time can be restored"] : describeRanges(ranges);
    terminal.out(`${[...result, ...times].join("\n")}\n`);
  }
  if (problemCount === 0) return;
  throw new CommandFailure(
    `BR's log has ${plural(problemCount, "problem")}; restore the files from a copy, or use a full ` +
      "backup and a time that are both within one restorable range",
  );
}
