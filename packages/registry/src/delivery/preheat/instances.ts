// Creates, changes and deletes preheat instances.

import { err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type Actor,
  type CommitFailure,
  findProjectById,
  runTransaction,
  takeId,
} from "../../base/index.ts";
import { builtIn, type Instance } from "./instance.core.ts";
import {
  audit,
  changeLock,
  findInstance,
  listInstances,
  listPolicies,
  type PreheatFailure,
  preheatInstances,
} from "./records.store.ts";

const instancesMax = 100;
const resource = "preheat-instance";

export type InstanceFields = Omit<Instance, "id" | "createdMs" | "updatedMs">;
export type Outcome = Result<null, PreheatFailure | CommitFailure>;

/** Replaces the instance with this id, or creates one if `id` is null. */
export function saveInstance(
  store: Store,
  { id, fields }: { readonly id: number | null; readonly fields: InstanceFields },
  by: Actor,
): Promise<Outcome> {
  const { name, endpoint } = fields;
  return runTransaction<null, PreheatFailure>(store, async (transaction, attempt) => {
    await transaction.lock([changeLock.key(null)]);
    const all = await listInstances(transaction);
    const isSaved = all.some((each) => each.name === name && each.updatedMs === by.nowMs);
    if (attempt.mayBeDone && isSaved) return ok(null);
    const before = all.find((each) => each.id === id);
    if (id !== null && before === undefined) {
      return err({ code: "not-found", message: `preheat instance ${name} not found` });
    }
    const others = all.filter((each) => each !== before);
    const twin = others.find((each) => each.name === name || each.endpoint === endpoint);
    if (twin !== undefined) {
      const what = twin.name === name ? "exists" : `has the endpoint ${endpoint}`;
      // Harbor's API has no conflict status for an update.
      const code = id === null ? "conflict" : "bad-request";
      return err({ code, message: `preheat instance ${twin.name} already ${what}` });
    }
    if (others.length > instancesMax) {
      const message = `there can be at most ${instancesMax} preheat instances`;
      return err({ code: "bad-request", message });
    }
    const oldDefault = others.find((each) => each.isDefault && each.id !== builtIn.id);
    if (fields.isDefault && oldDefault !== undefined) {
      preheatInstances.put(transaction, oldDefault.id, { ...oldDefault, isDefault: false });
    }
    const instance: Instance = {
      ...fields,
      id: id ?? (await takeId(transaction, "preheat instance", { ...by, name })),
      createdMs: before?.createdMs ?? by.nowMs,
      updatedMs: by.nowMs,
    };
    preheatInstances.put(transaction, instance.id, instance);
    const operation = id === null ? "create" : "update";
    audit(transaction, by, { resource, operation, name, project: null });
    return ok(null);
  });
}

export function deleteInstance(store: Store, { id, name }: Instance, by: Actor): Promise<Outcome> {
  return runTransaction<null, PreheatFailure>(store, async (transaction) => {
    await transaction.lock([changeLock.key(null)]);
    if ((await findInstance(transaction, id)) === null) return ok(null);
    for (const user of await listPolicies(transaction, null)) {
      if (user.instanceId !== id) continue;
      // The policies of a deleted project are removed in the background.
      if ((await findProjectById(transaction, user.projectId)) === null) continue;
      const policy = `policy ${user.name} of project ${user.project}`;
      const message = `preheat instance ${name} is used by ${policy}; change or delete it first`;
      return err({ code: "precondition", message });
    }
    preheatInstances.delete(transaction, id);
    audit(transaction, by, { resource, operation: "delete", name, project: null });
    return ok(null);
  });
}
