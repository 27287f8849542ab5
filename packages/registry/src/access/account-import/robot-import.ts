// Gives an existing robot the secret and the creation time that it has in another registry.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type ApiImportedAccount,
  type ApiRobotImport,
  type CommitFailure,
  runTransaction,
  secretFingerprint,
} from "../../base/index.ts";
import { findRobotAs } from "../auth/robots/robot-login.ts";
import { updateRobot } from "../robots/robots.store.ts";
import { merge } from "./merge.core.ts";

type Unknown = { readonly code: "robot-unknown" };

export function importRobot(
  store: Store,
  { name, secret_hash: hash, created_at: createdS, dry_run: isDryRun }: ApiRobotImport,
  by: { readonly actor: string; readonly nowMs: number },
): Promise<Result<ApiImportedAccount, Unknown | CommitFailure>> {
  return runTransaction<ApiImportedAccount, Unknown>(store, async (transaction) => {
    const robot = await findRobotAs(transaction, name);
    if (robot === null) return err({ code: "robot-unknown" });
    const ours = { secret: secretFingerprint(robot.secretHash) };
    const imported = robot.imported ?? { base: ours, placeholder: ours.secret };
    const theirs = { secret: hash && secretFingerprint(hash) };
    const { taken, kept, base } = merge({ base: imported.base, ours, theirs });
    const change = {
      secretHash: taken.secret && hash ? hash : robot.secretHash,
      createdMs: createdS === undefined ? robot.createdMs : createdS * 1000,
      imported: { ...imported, base },
    };
    if (!isDryRun && !isDeepStrictEqual({ ...robot, ...change }, robot)) {
      await updateRobot(transaction, { id: robot.id, ...change, ...by });
    }
    return ok({ name, kept, needs_secret: (taken.secret ?? ours.secret) === imported.placeholder });
  });
}
