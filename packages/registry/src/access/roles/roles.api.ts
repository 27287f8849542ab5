// The routes of /api/v2.0/roles. Every account can read the roles, because members are shown with them.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import {
  type ApiRole,
  type ApiRoleChange,
  arrayOf,
  builtInRoleOf,
  customRolesMax,
  newRoleSchema,
  type ProjectPermission,
  pathParams,
  permissionsOfRole,
  type Role,
  roleChangeSchema,
  roleIds,
  roleSchema,
  withImpliedPermissions,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { administers, denyIfExpiring } from "../api/delegation.ts";
import { commitFailed, failed } from "../api/failure.ts";
import { pagedReply, pageOf, pageQuery } from "../api/paging.ts";
import type { ApiReply, ApiRequest, Audit, Context } from "../api/route.ts";
import { changeBy, read, reply, route } from "../api/route.ts";
import { findPermissions } from "../members/roles.store.ts";
import { permissionsProblem, roleNameProblem } from "./custom-role.ts";
import {
  createRole,
  deleteRole,
  type RoleFailure,
  type RoleFields,
  updateRole,
} from "./role-changes.store.ts";
import { type CustomRole, listCustomRoles } from "./role-records.store.ts";

const all = "/api/v2.0/roles";
const one = `${all}/:role`;
/** Only administrators have this permission. */
const access = { system: "configuration:update" } as const;

const params = pathParams({ role: { type: "integer", minimum: 1 } });
type Params = XStatic<typeof params>;

const query = {
  type: "object",
  required: ["page", "page_size"],
  properties: { page: pageQuery.page, page_size: pageQuery.page_size },
} as const;

const audit: Audit = { resource: "role", state: viaRoute("sampanGetRole") };

export const roleRoutes = [
  route({
    operation: "sampanListRoles",
    method: "GET",
    path: all,
    access: "user",
    schema: { query, reply: arrayOf(roleSchema) },
    async handle(context, request) {
      const roles = await readRoles(context);
      return pagedReply(request.url, request.query, {
        total: roles.length,
        body: pageOf(roles, request.query),
      });
    },
  }),
  route({
    operation: "sampanCreateRole",
    method: "POST",
    path: all,
    access,
    audit: "role",
    schema: { body: newRoleSchema, reply: roleSchema },
    async handle(context, request) {
      const fields = parseFields(request.body);
      if (!fields.ok) return fields.error;
      const role = { name: "", description: "", permissions: [], ...fields.value };
      const created = await createRole(context.store, role, changeBy(context, request));
      if (!created.ok) return roleFailed(created.error);
      return {
        status: 201,
        headers: { Location: `${all}/${created.value.id}` },
        body: apiRole(created.value),
      };
    },
  }),
  route({
    operation: "sampanGetRole",
    method: "GET",
    path: one,
    access: "user",
    schema: { params, reply: roleSchema },
    async handle(context, request) {
      const role = (await readRoles(context)).find(({ id }) => id === request.params.role);
      return role ? reply(200, role) : roleFailed({ code: "role-unknown" });
    },
  }),
  route({
    operation: "sampanUpdateRole",
    method: "PUT",
    path: one,
    access,
    audit,
    schema: { params, body: roleChangeSchema, reply: roleSchema },
    handle: update,
  }),
  route({
    operation: "sampanDeleteRole",
    method: "DELETE",
    path: one,
    access,
    audit,
    schema: { params },
    async handle(context, request) {
      const id = request.params.role;
      if (builtInRoleOf(id)) return builtInRefusal(id, "delete");
      const deleted = await deleteRole(context.store, id, changeBy(context, request));
      return deleted.ok ? reply(200, null) : roleFailed(deleted.error);
    },
  }),
];

const builtIn = [
  builtInRole("limitedGuest", "Pull"),
  builtInRole("guest", "Pull and browse"),
  builtInRole("developer", "Push and pull"),
  builtInRole("maintainer", "Push, pull, delete, and manage labels and tags"),
  builtInRole("projectAdmin", "Full access to the project, including its members"),
];

function builtInRole(role: Role, description: string): ApiRole {
  const id = roleIds[role];
  const permissions = [...permissionsOfRole(role)].sort();
  return { id, name: builtInRoleOf(id) ?? role, description, permissions, built_in: true };
}

function apiRole(role: CustomRole): ApiRole {
  return { ...role, permissions: [...role.permissions], built_in: false };
}

async function readRoles(context: Context): Promise<ApiRole[]> {
  return [...builtIn, ...(await read(context, listCustomRoles)).map(apiRole)];
}

async function update(
  context: Context,
  request: ApiRequest<Params, unknown, ApiRoleChange>,
): Promise<ApiReply<ApiRole>> {
  const id = request.params.role;
  if (builtInRoleOf(id)) return builtInRefusal(id, "change");
  const fields = parseFields(request.body);
  if (!fields.ok) return fields.error;
  const permissions = new Set(fields.value.permissions);
  const before = await read(context, (reader) => findPermissions(reader, id));
  if (administers({ permissions }) && [...permissions].some((each) => !before.has(each))) {
    const denied = denyIfExpiring(
      request.identity,
      "add permissions to a role that manages members or robots",
    );
    if (denied !== null) return denied;
  }
  const updated = await updateRole(context.store, id, fields.value, changeBy(context, request));
  return updated.ok ? reply(200, apiRole(updated.value)) : roleFailed(updated.error);
}

function parseFields({
  name,
  description,
  permissions,
}: ApiRoleChange): Result<Partial<RoleFields>, ApiReply> {
  const ofName = name === undefined ? null : roleNameProblem(name);
  const problem = ofName
    ? `the role name "${name}" ${ofName}`
    : permissions && permissionsProblem(permissions);
  if (problem) return err(failed("bad-request", problem));
  return ok({
    ...(name !== undefined && { name }),
    ...(description !== undefined && { description }),
    ...(permissions && { permissions: withImpliedPermissions(permissions) as ProjectPermission[] }),
  });
}

function builtInRefusal(id: number, action: string): ApiReply {
  return failed("bad-request", `cannot ${action} the role ${builtInRoleOf(id)}: it is built in`);
}

function roleFailed(failure: RoleFailure): ApiReply {
  switch (failure.code) {
    case "role-unknown":
      return failed("not-found", "role not found");
    case "role-exists":
      return failed("conflict", `the role ${failure.name} already exists`);
    case "roles-too-many":
      return failed("bad-request", `there can be at most ${customRolesMax} custom roles`);
    case "role-in-use":
      return failed(
        "precondition",
        `cannot delete the role ${failure.name}: members of ${failure.projects.join(", ")} have it; ` +
          "give them another role first",
      );
    default:
      return commitFailed(failure);
  }
}
