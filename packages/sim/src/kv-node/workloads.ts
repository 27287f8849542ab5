// Creates the workloads that a seed's key mode allows, with random parameters.

import type { Env } from "@sampan/env";
import { createBank } from "../workloads/bank.ts";
import { createGuardedPair } from "../workloads/guarded-pair.ts";
import { createIndexedRows } from "../workloads/indexed-rows.ts";
import { createListAppend } from "../workloads/list-append.ts";
import { createLockHolders } from "../workloads/lock-holders.ts";
import { createNotes } from "../workloads/notes.ts";
import { Registers } from "../workloads/registers.ts";
import { Timestamps } from "../workloads/timestamps.ts";
import type { Workload } from "../workloads/workload.ts";
import type { NodeTarget, TargetOptions } from "./target.ts";

export function createNodeWorkloads(
  { random }: Env,
  { keys, hasSwaps }: TargetOptions,
  problem: (text: string) => void,
): readonly Workload<NodeTarget>[] {
  const writesOfTen = 1 + random.int(8);
  const lists = {
    keys: 1 + random.int(8),
    operationsMax: 1 + random.int(6),
    appendsOfTen: writesOfTen,
    locksOfTen: random.int(6),
  };
  const transactional = [
    createBank({ accounts: 2 + random.int(8), transfersOfTen: writesOfTen }, problem),
    createListAppend(lists),
    createNotes({ notes: 1 + random.int(6), writesOfTen }, problem),
    createGuardedPair(problem),
    // The reference client gives up on a transaction after two seconds.
    createLockHolders({ name: "short", keyCount: 1 + random.int(3), holdMsMax: 1_500 }),
  ].map((workload) => on(workload, ({ store }) => store));
  const rows = createIndexedRows({ rows: 1 + random.int(4), updatesOfTen: writesOfTen }, problem);
  // The production client locks every key that a pessimistic transaction writes.
  transactional.push(on(rows, ({ referenceStore }) => referenceStore));
  const registers = new Registers({ keys: 1 + random.int(5), writesOfTen, hasSwaps });
  const raw = on(registers, (target) => target.raw);
  const timestamps = on(new Timestamps(), ({ cluster }) => {
    return { timestamp: () => cluster.timestamp().catch(cluster.ifUnanswered(null)) };
  });
  switch (keys) {
    case "raw":
      return [raw, timestamps];
    case "transactional":
      return [...transactional, timestamps];
    case "both":
      return [...transactional, raw, timestamps];
  }
}

/** Adapts a workload to run on one API of the target. */
export function on<Part>(
  workload: Workload<Part>,
  part: (target: NodeTarget) => Part,
): Workload<NodeTarget> {
  return {
    name: workload.name,
    setUp: (client) => workload.setUp({ ...client, target: part(client.target) }),
    step: ({ env, slot, target }, isQuiet) =>
      workload.step({ env, slot, target: part(target) }, isQuiet),
    check: (client) => workload.check({ ...client, target: part(client.target) }),
  };
}
