// Creates, updates and deletes custom roles. Every save locks the sequence of ids, which keeps names unique.
// Giving a role to a member locks the role, so it conflicts with the role's deletion.

import { err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  type CommitFailure,
  createOutbox,
  customRolesMax,
  lastNumbers,
  nextNumber,
  runTransaction,
} from "../../base/index.ts";
import { findProjectsWithRole } from "../members/members.store.ts";
import {
  type CustomRole,
  findCustomRole,
  listCustomRoles,
  roleRecords,
} from "./role-records.store.ts";

const sequence = "role-id";
/** Leaves the lower ids to Harbor. An id is never reused, because the recycle bin may still refer to it. */
const idBase = 1_000;
const projectsNamedMax = 10;

export type RoleFields = Omit<CustomRole, "id">;

export type RoleFailure =
  | { readonly code: "role-unknown" }
  | { readonly code: "roles-too-many" }
  | { readonly code: "role-exists"; readonly name: string }
  | { readonly code: "role-in-use"; readonly name: string; readonly projects: readonly string[] }
  | CommitFailure;

export function createRole(
  store: Store,
  fields: RoleFields,
  by: Actor,
): Promise<Result<CustomRole, RoleFailure>> {
  return runTransaction<CustomRole, RoleFailure>(store, async (transaction, attempt) => {
    await transaction.lock([lastNumbers.key(sequence)], { hot: true });
    const roles = await listCustomRoles(transaction);
    const named = roles.find(({ name }) => name === fields.name);
    if (named && attempt.mayBeDone && hasFields(named, fields)) return ok(named);
    if (named) return err({ code: "role-exists", name: named.name });
    if (roles.length >= customRolesMax) return err({ code: "roles-too-many" });
    const role = { id: idBase + (await nextNumber(transaction, sequence)), ...fields };
    write(transaction, "create", role, by);
    return ok(role);
  });
}

export function updateRole(
  store: Store,
  id: number,
  fields: Partial<RoleFields>,
  by: Actor,
): Promise<Result<CustomRole, RoleFailure>> {
  return runTransaction<CustomRole, RoleFailure>(store, async (transaction) => {
    await transaction.lock([lastNumbers.key(sequence)], { hot: true });
    const roles = await listCustomRoles(transaction);
    const before = roles.find((each) => each.id === id);
    if (before === undefined) return err({ code: "role-unknown" });
    const role = { ...before, ...fields };
    if (roles.some((each) => each.name === role.name && each.id !== id))
      return err({ code: "role-exists", name: role.name });
    if (!hasFields(before, fields)) write(transaction, "update", role, { ...by, before });
    return ok(role);
  });
}

export function deleteRole(
  store: Store,
  id: number,
  by: Actor,
): Promise<Result<null, RoleFailure>> {
  return runTransaction<null, RoleFailure>(store, async (transaction, attempt) => {
    const role = await findCustomRole(transaction, id);
    if (role === null) return attempt.mayBeDone ? ok(null) : err({ code: "role-unknown" });
    const projects = await findProjectsWithRole(transaction, id, projectsNamedMax);
    if (projects.length > 0) return err({ code: "role-in-use", name: role.name, projects });
    write(transaction, "delete", role, by);
    return ok(null);
  });
}

function hasFields(role: CustomRole, fields: Partial<RoleFields>): boolean {
  return JSON.stringify({ ...role, ...fields }) === JSON.stringify(role);
}

function differenceOf(before: CustomRole | undefined, after: CustomRole): string {
  const had = before?.permissions ?? [];
  return [
    ...(before && before.name !== after.name ? [`was ${before.name}`] : []),
    ...after.permissions.filter((each) => !had.includes(each)).map((each) => `+${each}`),
    ...had.filter((each) => !after.permissions.includes(each)).map((each) => `-${each}`),
  ].join(", ");
}

function write(
  transaction: Transaction,
  operation: "create" | "update" | "delete",
  role: CustomRole,
  { before, ...by }: Actor & { readonly before?: CustomRole },
): void {
  if (operation === "delete") roleRecords.delete(transaction, role.id);
  else roleRecords.put(transaction, role.id, role);
  const outbox = createOutbox(transaction, { actor: by.actor, occurredMs: by.nowMs });
  const details = operation === "delete" ? "" : differenceOf(before, role);
  outbox.add({
    type: "managed",
    resource: "role",
    project: null,
    operation,
    name: role.name,
    details,
  });
}
