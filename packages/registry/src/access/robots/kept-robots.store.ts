// Keeps the robots of a deleted project out of reach of logins.

import { err, ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  fields,
  json,
  readable,
  rowsIn,
  runTransaction,
  table,
  u32,
} from "../../base/index.ts";
import {
  disableEncodedRobot,
  nameInSystem,
  type RemovedRobot,
  type Robot,
} from "./robots.store.ts";
import { robotRecords } from "./tables.store.ts";

/** The stored values in base64, so that a damaged one does not stop the deletion. */
export interface KeptRobot {
  readonly record: string;
  readonly rules: string | null;
}

export const keptRobots = table({
  prefix: ["trash", 39],
  key: fields({ projectId: u32, id: u32 }),
  value: json<KeptRobot>(),
  name: ({ projectId, id }) => `the robot ${id} of the deleted project ${projectId}`,
  repair: "delete",
});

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
