// Brings the robots of a deleted project back with the project.

import { err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { keptRobots, restoreRobot } from "../../../access/index.ts";
import {
  type CommitFailure,
  findProjectById,
  isUnreadable,
  runTransaction,
} from "../../../base/index.ts";
import { admissionKeys, type ProjectUnknown, refusalIn } from "../../../content/index.ts";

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
