// What a server does with its master keys before it serves requests.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import { readMasterId } from "../../access/index.ts";
import { withSnapshot } from "../../base/index.ts";
import { rollCall } from "../../content/index.ts";
import { firstProtection, type KeyDeps, lacksKey, rotate } from "./rotation.ts";

/**
 * Fails, and writes nothing, if the store needs a master key that this process lacks. If `lostId` names
 * that key, the stored keys are replaced instead. The error is one line for the operator.
 */
export async function checkMasterKey(
  env: Env,
  deps: KeyDeps,
  lostId: string | null,
): Promise<Result<null, string>> {
  const id = await withSnapshot(deps.store, readMasterId);
  const given = await deps.masters.list();
  if (id === null || given.some((key) => key.id === id)) return ok(null);
  const [target] = given;
  const need = `the stored keys are encrypted with the master key ${id}`;
  if (target === undefined) return err(`${need}, but none is set; set --master-key-file`);
  if (lostId !== id) {
    const ids = given.map((key) => key.id).join(", ");
    return err(
      `${need}, but --master-key-file has only ${ids}; add that key as another line ` +
        "(a restored backup needs the key of its time), or see --master-key-lost",
    );
  }
  await rollCall(env, deps.store, (record) => lacksKey(record, target));
  const isWanted = async (reader: Reader) => (await readMasterId(reader)) === id;
  const replaced = await rotate(env, deps, { target, oldKeys: "discard", actor: "host", isWanted });
  if (!replaced.ok) {
    const cause = "message" in replaced.error ? replaced.error.message : "the store is busy";
    return err(`cannot replace the lost master key: ${cause}`);
  }
  env.log.warn("replaced the lost master key; `sampan doctor` lists the secrets to enter again", {
    lost: id,
  });
  return ok(null);
}

/**
 * Begins to use a master key, so that a new installation never stores a key without it. If another
 * registry lacks the key, the background job does this later.
 */
export async function protectKeys(env: Env, deps: KeyDeps): Promise<void> {
  const [master] = await deps.masters.list();
  if (master !== undefined) await rotate(env, deps, firstProtection(master));
}
