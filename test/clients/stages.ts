// Runs the suites whose checks start their own servers.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { interruptions } from "../harness/command.ts";
import type { Check, Workspace } from "./client.ts";
import { createEnds, timed } from "./suite.ts";

/** Checks that share their servers. */
export interface Stage {
  readonly subject: string;
  prepare(workspace: Workspace): Promise<readonly Check[]>;
}

/** Prints a line for each check and then the counts, and returns the exit code. */
export async function runStages(stages: readonly Stage[]): Promise<number> {
  const results: boolean[] = [];
  for (const stage of stages) results.push(...(await runStage(stage)));
  const failed = results.filter((isPassed) => !isPassed).length;
  console.log(`${results.length - failed} passed, ${failed} failed, 0 skipped`);
  return failed === 0 ? 0 : 1;
}

async function runStage({ subject, prepare }: Stage): Promise<boolean[]> {
  const folder = await mkdtemp(join(tmpdir(), "sampan-stage-"));
  const ends = createEnds();
  const results: boolean[] = [];
  ends.add(async () => {
    if (results.includes(false)) console.log(`     the logs and the data are in ${folder}`);
    else await rm(folder, { recursive: true, force: true });
  });
  const interrupt = () => void ends.run().then(() => process.exit(1));
  for (const signal of interruptions) process.on(signal, interrupt);
  let checks: readonly Check[] = [];
  const isPrepared = await timed(`${subject} starts`, async () => {
    checks = await prepare({ folder, atEnd: ends.add });
  });
  results.push(isPrepared);
  for (const check of checks) results.push(await timed(`${subject} ${check.name}`, check.run));
  await ends.run();
  for (const signal of interruptions) process.off(signal, interrupt);
  return results;
}
