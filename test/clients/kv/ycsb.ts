// Runs the YCSB workloads against a store, using the program in kv/ycsb.

import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { ownProgram } from "../built-programs.ts";
import { optimizedGoFlags } from "../compilers.ts";

export const ycsbNeed = {
  ...ownProgram("kv-ycsb", join(root, "test", "clients", "kv", "ycsb")),
  goFlags: optimizedGoFlags,
};

export const ycsbKinds = ["raw", "txn"] as const;

/** YCSB's recommended order: the last two workloads insert rows. */
export const ycsbWorkloads = ["a", "b", "c", "f", "d", "e"] as const;

export interface YcsbRun {
  /** Path or name of the program. */
  readonly program: string;
  /** The placement driver's address. */
  readonly pd: string;
  readonly kind: (typeof ycsbKinds)[number];
  /** `load` writes the rows that the others use. */
  readonly workload: "load" | (typeof ycsbWorkloads)[number];
  readonly rows: number;
  readonly operations: number;
  readonly threads: number;
}

const timeoutMs = 600_000;

/** Throws with the program's error if any operation fails. */
export async function runYcsb(what: YcsbRun): Promise<void> {
  const { program, pd, kind, workload, rows, operations, threads } = what;
  const args = [kind, workload, ...[rows, operations, threads].map(String)];
  const said = await run(program, args, { environment: { KV_PD: pd }, timeoutMs });
  const lines = said.trim().split("\n");
  const measured: readonly Readonly<Record<string, string>>[] = JSON.parse(lines.at(-1) ?? "");
  const failed = measured.find((each) => each["Operation"]?.endsWith("_ERROR"));
  if (failed !== undefined) {
    const why = lines.find((line) => line.includes(" failed: ")) ?? lines[0] ?? "";
    throw new Error(`${failed["Count"]} × ${failed["Operation"]}: ${why.slice(0, 800)}`);
  }
}
