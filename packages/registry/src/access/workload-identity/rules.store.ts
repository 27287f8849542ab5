// Reads and changes the workload identity rules of a robot.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { type CommitFailure, createOutbox, runTransaction } from "../../base/index.ts";
import { findRobot, nameInSystem, type Robot } from "../robots/robots.store.ts";
import { robotRecords } from "../robots/tables.store.ts";
import type { WorkloadRule } from "./rule.core.ts";
import { workloadRules } from "./tables.store.ts";

export const rulesPerRobotMax = 16;

export async function listRules(reader: Reader, robotId: number): Promise<readonly WorkloadRule[]> {
  return (await workloadRules.get(reader, robotId))?.rules ?? [];
}

export type RuleFailure =
  { readonly code: "robot-unknown" | "rule-unknown" | "rules-too-many" } | CommitFailure;

interface Change {
  readonly robot: Robot;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

/** Creates the rule, or replaces the one with the same name. */
export function saveRule(
  store: Store,
  change: Change,
  rule: WorkloadRule,
): Promise<Result<null, RuleFailure>> {
  const { id } = change.robot;
  return runTransaction<null, RuleFailure>(store, async (transaction) => {
    if ((await findRobot(transaction, id)) === null) return err({ code: "robot-unknown" });
    const rules = await listRules(transaction, id);
    // An earlier attempt of this transaction has committed.
    if (rules.some(({ revision }) => revision === rule.revision)) return ok(null);
    const others = rules.filter(({ name }) => name !== rule.name);
    if (others.length >= rulesPerRobotMax) return err({ code: "rules-too-many" });
    // Conflicts with a concurrent deletion of the robot, which would leave the record behind.
    await transaction.lock([robotRecords.key(id)]);
    const operation = others.length === rules.length ? "create" : "update";
    const sorted = [...others, rule].sort((a, b) => (a.name < b.name ? -1 : 1));
    write(transaction, change, { rules: sorted, operation, name: rule.name });
    return ok(null);
  });
}

export function deleteRule(
  store: Store,
  change: Change,
  name: string,
): Promise<Result<null, RuleFailure>> {
  return runTransaction<null, RuleFailure>(store, async (transaction, attempt) => {
    const rules = await listRules(transaction, change.robot.id);
    const others = rules.filter((rule) => rule.name !== name);
    if (others.length === rules.length) {
      return attempt.mayBeDone ? ok(null) : err({ code: "rule-unknown" });
    }
    write(transaction, change, { rules: others, operation: "delete", name });
    return ok(null);
  });
}

interface Written {
  readonly rules: readonly WorkloadRule[];
  readonly operation: "create" | "update" | "delete";
  readonly name: string;
}

function write(
  transaction: Transaction,
  { robot, actor, nowMs }: Change,
  { rules, operation, name }: Written,
): void {
  if (rules.length === 0) workloadRules.delete(transaction, robot.id);
  else workloadRules.put(transaction, robot.id, { rules });
  createOutbox(transaction, { actor, occurredMs: nowMs }).add({
    type: "managed",
    resource: "workload-identity",
    operation,
    name: `${nameInSystem(robot)}/${name}`,
    project: robot.project?.name ?? null,
  });
}
