// Keeps the robots of a deleted project out of reach of logins, and brings them back with the project.

import { err, ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  admissionKeys,
  type ProjectUnknown,
  refusalIn,
} from "../../../content/project-admission.ts";
import { createOutbox } from "../../../events/outbox.ts";
import { type CommitFailure, runTransaction } from "../../../meta/outcome.ts";
import { isUnreadable, readable } from "../../../meta/record-bytes.ts";
import { findProjectById } from "../../projects/projects.store.ts";
import {
  disableEncodedRobot,
  nameInSystem,
  type RemovedRobot,
  type Robot,
  restoreRobot,
} from "../../robots/robots.store.ts";
import { robotRecords } from "../../robots/tables.store.ts";
import { rowsIn } from "../entries/records.store.ts";
import { type KeptRobot, keptRobots } from "./tables.store.ts";

export function keepRobot(transaction: Transaction, projectId: number, robot: RemovedRobot): void {
  const text = (value: Uint8Array) => Buffer.from(value).toString("base64");
  const kept: KeptRobot = { record: text(robot.record), rules: robot.rules && text(robot.rules) };
  keptRobots.put(transaction, { projectId, id: robot.id }, kept);
}

const robotIn = ({ record }: KeptRobot): Robot =>
  robotRecords.decode(Buffer.from(record, "base64"));

/** Yields the robots that a restore could bring back. */
export async function* scanKeptRobots(
  reader: Reader,
): AsyncGenerator<Robot & { readonly keptKey: Key }> {
  for await (const { key, value } of rowsIn(reader, keptRobots.range())) {
    const robot = readable(value, (bytes) => robotIn(keptRobots.decode(bytes)));
    if (robot !== null) yield { ...robot, keptKey: key };
  }
}

export function disableKeptRobot(
  store: Store,
  key: Key,
  { actor, nowMs }: { readonly actor: string; readonly nowMs: number },
): Promise<Result<Robot, { readonly code: "robot-unknown" } | CommitFailure>> {
  return runTransaction<Robot, { readonly code: "robot-unknown" }>(store, async (transaction) => {
    const kept = await keptRobots.get(transaction, keptRobots.idOf(key));
    if (kept === null) return err({ code: "robot-unknown" });
    const before = robotIn(kept);
    if (before.disabled) return ok(before);
    const robot = { ...before, disabled: true, updatedMs: nowMs };
    const value = disableEncodedRobot(Buffer.from(kept.record, "base64"), nowMs);
    keptRobots.put(transaction, keptRobots.idOf(key), {
      ...kept,
      record: Buffer.from(value).toString("base64"),
    });
    createOutbox(transaction, { actor, occurredMs: nowMs }).add({
      type: "managed",
      resource: "robot",
      operation: "update",
      name: nameInSystem(robot),
      details: "disabled in the recycle bin",
      // Another project may have the name by now.
      project: null,
    });
    return ok(robot);
  });
}

/**
 * Restores the robots that the project still lacks. Drops those that cannot come back, and returns why.
 * Each copy is deleted in the transaction that restores it, so a robot that is deleted later stays deleted.
 */
export async function restoreRobots(
  store: Store,
  projectId: number,
  by: { readonly actor: string; readonly nowMs: number },
): Promise<Result<Set<string>, ProjectUnknown | CommitFailure>> {
  const refused = new Set<string>();
  for (;;) {
    const step = await runTransaction<boolean, ProjectUnknown>(store, async (transaction) => {
      const [row] = await transaction.scan(keptRobots.range({ projectId }), { limit: 1 });
      if (row === undefined) return ok(false);
      const name = (await findProjectById(transaction, projectId))?.name;
      if (name === undefined) return err({ code: "project-unknown" });
      const refusal = refusalIn(await transaction.getMany(admissionKeys(name)));
      if (refusal !== null) return err(refusal);
      // Conflicts with a new deletion of the project.
      await transaction.lock(admissionKeys(name));
      transaction.delete(row.key);
      try {
        const { record, rules } = keptRobots.decode(row.value);
        const removed = {
          record: Buffer.from(record, "base64"),
          rules: rules === null ? null : Buffer.from(rules, "base64"),
        };
        const project = { id: projectId, name };
        const taken = await restoreRobot(transaction, removed, { ...by, project });
        if (taken !== null)
          refused.add(`cannot restore the robot ${taken}: a new robot has its name`);
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        refused.add(`cannot restore a robot of ${name}: its record is unreadable`);
      }
      return ok(true);
    });
    if (!step.ok) return step;
    if (!step.value) return ok(refused);
  }
}
