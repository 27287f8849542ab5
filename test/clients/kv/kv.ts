// Runs programs that use TiKV's official Go, Rust and Java clients against `sampan kv up`. Each
// program lists its own checks.

import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { ownProgram } from "../built-programs.ts";
import type { Bench, BuiltNeed, Check, Client, Need } from "../client.ts";
import { prepareBackup } from "./backup.ts";
import { etcdClients } from "./etcd/etcd.ts";
import { prepareOperator } from "./operator.ts";
import { pythonClient } from "./python.ts";
import { killPeriodically, startCluster, startStore, whileLeadersChange } from "./store.ts";
import { runYcsb, ycsbKinds, ycsbNeed, ycsbWorkloads } from "./ycsb.ts";

/** The Java runtime and build tools. */
export const javaTools: readonly Need[] = [
  { command: "javac", packages: ["openjdk-25-jdk-headless", "default-jdk-headless"] },
  { command: "mvn", packages: ["maven"] },
];

const goProgram = "kv-client-go";
const rustProgram = "kv-client-rust";

export const kvClients: readonly Client[] = [
  kvClient("Go"),
  kvClient("Rust"),
  kvClient("Java", javaTools),
  pythonClient,
  { ...kvClient("Go"), name: "kv-cluster", prepare: prepareCluster },
  { ...kvClient("Rust"), name: "kv-cluster-rust", prepare: prepareRustCluster },
  {
    name: "kv-operator",
    group: "kv",
    needs: [],
    needsRoot: false,
    onlyWay: "http",
    prepare: prepareOperator,
  },
  {
    name: "kv-backup",
    group: "kv",
    needs: [],
    needsRoot: false,
    onlyWay: "http",
    prepare: prepareBackup,
  },
  {
    name: "kv-ycsb",
    group: "kv",
    needs: [ycsbNeed],
    needsRoot: false,
    onlyWay: "http",
    prepare: prepareYcsb,
  },
  ...etcdClients,
];

export function kvClientProgram(language: BuiltNeed["language"]): BuiltNeed {
  const folder = language.toLowerCase();
  const source = join(root, "test", "clients", "kv", folder);
  return ownProgram(`kv-client-${folder}`, source, language);
}

function kvClient(language: BuiltNeed["language"], needs: readonly Need[] = []): Client {
  const program = kvClientProgram(language);
  return {
    name: `kv-${language.toLowerCase()}`,
    group: "kv",
    needs: [...needs, program],
    needsRoot: false,
    onlyWay: "http",
    prepare: (bench) => prepare(program.command, bench),
  };
}

async function prepare(program: string, bench: Bench): Promise<readonly Check[]> {
  const raw = await startStore({ apiVersion: "v1", keys: "raw" }, bench);
  const transactions = await startStore({ apiVersion: "v1", keys: "transactions" }, bench);
  const both = await startStore({ apiVersion: "v2", keys: "all" }, bench);
  return [
    ...(await checksOf(program, "raw", { KV_API: "v1", KV_PD: raw })),
    ...(await checksOf(program, "transactions", { KV_API: "v1", KV_PD: transactions })),
    ...(await checksOf(program, "raw", { KV_API: "v2", KV_PD: both })),
    ...(await checksOf(program, "transactions", { KV_API: "v2", KV_PD: both })),
    ...(program === goProgram
      ? await checksOf(program, "protocol", { KV_API: "v2", KV_PD: both })
      : []),
  ];
}

/** Runs the same checks on a cluster, while regions move and stores are killed. */
async function prepareCluster(bench: Bench): Promise<readonly Check[]> {
  const cluster = await startCluster(4, bench);
  await killPeriodically(cluster, bench);
  const environment = { KV_API: "v2", KV_PD: cluster.pd, KV_BREAKS: "yes" } as const;
  return [
    ...(await checksOf(goProgram, "raw", environment)),
    ...(await checksOf(goProgram, "transactions", environment)),
  ];
}

/** Regions split, move to the fourth store and change leaders. No store is killed. */
async function prepareRustCluster(bench: Bench): Promise<readonly Check[]> {
  const cluster = await startCluster(4, bench);
  const environment = { KV_API: "v2", KV_PD: cluster.pd } as const;
  const checks = [
    ...(await checksOf(rustProgram, "raw", environment)),
    ...(await checksOf(rustProgram, "transactions", environment)),
  ];
  return checks.map((check) => ({ ...check, run: () => whileLeadersChange(cluster, check.run) }));
}

/** The programs also have their own timeouts. */
const checkMsMax = 300_000;

interface ClientEnvironment extends Readonly<Record<string, string>> {
  readonly KV_API: "v1" | "v2";
  /** The PD address. */
  readonly KV_PD: string;
}

async function checksOf(
  program: string,
  kind: string,
  environment: ClientEnvironment,
): Promise<readonly Check[]> {
  const names = (await run(program, ["list", kind])).trim().split("\n");
  return names.map((name, index) => ({
    name: `${name} (API ${environment.KV_API})`,
    run: async () => {
      const options = { environment, timeoutMs: checkMsMax };
      await run(program, ["run", kind, `${index}`], options);
    },
  }));
}

/** Runs only a few operations. */
async function prepareYcsb(bench: Bench): Promise<readonly Check[]> {
  const size = { rows: 500, operations: 500, threads: 8 };
  const checks: Check[] = [];
  for (const kind of ycsbKinds) {
    const keys = kind === "raw" ? "raw" : "transactions";
    const pd = await startStore({ apiVersion: "v1", keys }, bench);
    const what = { program: ycsbNeed.command, pd, kind, ...size };
    await runYcsb({ ...what, workload: "load" });
    for (const workload of ycsbWorkloads) {
      checks.push({
        name: `runs workload ${workload.toUpperCase()} (${keys})`,
        run: () => runYcsb({ ...what, workload }),
      });
    }
  }
  return checks;
}
