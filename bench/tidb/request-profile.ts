// Profiles sysbench's read-write transaction by request type, by running each kind of statement alone.
// Requests share threads, frames and syncs, so their CPU time cannot be read off one by one. The prices are
// estimates: requests of one type batch better than a mix, so compare their sum with the measured whole.

import { costsByRequest, type Sample, type Step } from "./request-costs.ts";
import { type Figures, type Side, storeOf } from "./side.ts";
import { type Load, run, type Table } from "./sysbench.ts";

interface Part {
  readonly types: Step["types"];
  /** The options that reduce the transaction to some of its statements. */
  readonly options: readonly string[];
  readonly isOptimistic?: boolean;
}

const noPoints = ["--point_selects=0"];
const noRanges = ["--range_selects=off"];
const noWrites = ["--index_updates=0", "--non_index_updates=0", "--delete_inserts=0"];
/** Uniform keys make write conflicts, which have the code 9007, rare. */
const fewConflicts = ["--rand-type=uniform", "--mysql-ignore-errors=9007"];

const parts: readonly Part[] = [
  { types: ["Tso"], options: [...noPoints, ...noRanges, ...noWrites] },
  { types: ["Get"], options: [...noRanges, ...noWrites] },
  { types: ["Coprocessor"], options: [...noPoints, ...noWrites] },
  {
    types: ["Prewrite", "Commit"],
    options: [...noPoints, ...noRanges, ...fewConflicts],
    isOptimistic: true,
  },
  { types: ["PessimisticLock"], options: [...noPoints, ...noRanges] },
];

export async function profileRequests(side: Side, table: Table, whole: Load): Promise<Figures> {
  const steps: Step[] = [];
  for (const { types, options, isOptimistic } of parts) {
    if (isOptimistic) await side.session.rows("SET GLOBAL tidb_txn_mode = 'optimistic'");
    steps.push({ types, sample: await sampleOf(side, table, { ...whole, options }) });
    if (isOptimistic) await side.session.rows("SET GLOBAL tidb_txn_mode = 'pessimistic'");
  }
  return costsByRequest(steps, await sampleOf(side, table, whole));
}

async function sampleOf(side: Side, table: Table, load: Load): Promise<Sample> {
  const store = storeOf(side);
  const before = await countRequests(side);
  const secondsBefore = store.cpuSeconds();
  const { transactions } = await run(table, load);
  const cpuMs = ((store.cpuSeconds() - secondsBefore) * 1000) / transactions;
  const requests = new Map<string, number>();
  for (const [type, count] of await countRequests(side)) {
    requests.set(type, (count - (before.get(type) ?? 0)) / transactions);
  }
  return { cpuMs, requests };
}

/** The store counts its commands, and TiDB its requests for batches of timestamps. */
async function countRequests(side: Side): Promise<Map<string, number>> {
  const metricsOf = async (url: string) => await (await fetch(`${url}/metrics`)).text();
  const [store, tidb] = await Promise.all([
    metricsOf(storeOf(side).statusUrl),
    metricsOf(side.tidb.url),
  ]);
  const batches = /^pd_client_request_handle_tso_batch_size_count\S* (\S+)/m.exec(tidb)?.[1];
  const counts = new Map([["Tso", Number(batches ?? 0)]]);
  const commands = /^sampan_kv_commands_total\{.*command="(\w)(\w*)".*\} (\S+)/gm;
  for (const [, initial = "", rest, count] of store.matchAll(commands)) {
    counts.set(initial.toUpperCase() + rest, Number(count));
  }
  return counts;
}
