// Runs TPC-C with one warehouse against a TiDB on this machine, with the go-tpc that GO_TPC names.

import { launch } from "#harness/command";
import type { Side } from "./side.ts";

export const tpccThreads = 8;
const database = "tpcc";
const shownCharsMax = 2_000;

/** Returns null if GO_TPC is not set. */
export function goTpcProgram(): string | null {
  return process.env["GO_TPC"] || null;
}

export async function prepareTpcc(side: Side): Promise<void> {
  await goTpc(side, ["prepare", "--no-check"]);
  for (const [table] of await side.session.rows(`SHOW TABLES FROM ${database}`)) {
    await side.session.rows(`ANALYZE TABLE ${database}.${table}`);
  }
  console.error(`${side.name}: loaded one warehouse`);
}

/** Runs to a count, because a time limit interrupts transactions. Returns their number. */
export async function runTpcc(side: Side, transactionsPerThread: number): Promise<number> {
  const count = transactionsPerThread * tpccThreads;
  await goTpc(side, ["run", `--count=${count}`]);
  return count;
}

/** Throws unless the consistency conditions hold. */
export async function checkTpcc(side: Side): Promise<void> {
  const conditions = (await goTpc(side, ["check"])).match(/at condition/g)?.length ?? 0;
  if (conditions === 0) throw new Error(`${side.name}: go-tpc checked no condition`);
  console.error(`${side.name}: TPC-C's check passed, with ${conditions} conditions`);
}

async function goTpc({ name, tidb }: Side, args: readonly string[]): Promise<string> {
  const server = ["--host=127.0.0.1", `--port=${tidb.sqlPort}`, `--db=${database}`];
  const size = ["--warehouses=1", `--threads=${tpccThreads}`];
  const child = launch(goTpcProgram() ?? "go-tpc", ["tpcc", ...args, ...server, ...size]);
  await child.succeeded();
  // go-tpc also exits with 0 after a failed transaction, a failed check or an unknown flag.
  const output = child.output();
  if (!output.includes("Finished") || /(execute \w+|check prepare) failed/.test(output)) {
    throw new Error(`${name}: go-tpc ${args[0]} failed: ${output.slice(-shownCharsMax)}`);
  }
  return output;
}
