// The routes of /api/v2.0/usergroups.

import type { XStatic } from "typebox/schema";
import {
  type ApiFoundGroup,
  type ApiGroup,
  type ApiGroupRequest,
  arrayOf,
  dnCharsMax,
  foundGroupSchema,
  groupRequestSchema,
  groupSchema,
  isSameDn,
  issuerName,
  pathParams,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { administers, denyIfExpiring } from "../api/delegation.ts";
import { failed } from "../api/failure.ts";
import { type PageQuery, pagedReply, pageOf, pageQuery } from "../api/paging.ts";
import type { ApiReply, ApiRequest, Audit, Context, ListReply } from "../api/route.ts";
import { changeBy, read, reply, route } from "../api/route.ts";
import { isAdmin } from "../auth/permissions/permissions.ts";
import { listGroupMemberships } from "../members/members.store.ts";
import { withPermissions } from "../members/roles.store.ts";
import { groupNameCharsMax, groupNameFault, groupTypeIds, parseGroup } from "./group.core.ts";
import { setIssuer } from "./group-issuers.store.ts";
import { findGroup, findGroupById, type Group, listGroups } from "./group-records.store.ts";
import { checkInDirectory, groupFailed, readGroup } from "./group-request.api.ts";
import { createGroup, deleteGroup, renameGroup } from "./groups.store.ts";

const all = "/api/v2.0/usergroups";
const one = `${all}/:group`;

const params = pathParams({ group: { type: "integer", minimum: 1 } });
type Params = XStatic<typeof params>;

const paging = { page: pageQuery.page, page_size: pageQuery.page_size } as const;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...paging,
    group_name: { type: "string", maxLength: groupNameCharsMax },
    ldap_group_dn: { type: "string", maxLength: dnCharsMax },
  },
} as const;

const searchQuery = {
  type: "object",
  required: ["page", "page_size", "groupname"],
  properties: {
    ...paging,
    groupname: { type: "string", minLength: 1, maxLength: groupNameCharsMax },
  },
} as const;

const audit: Audit = { resource: "user-group", state: viaRoute("getUserGroup") };

export const groupRoutes = [
  route({
    operation: "listUserGroups",
    method: "GET",
    path: all,
    access: { system: "user-group:list" },
    schema: { query: listQuery, reply: arrayOf(groupSchema) },
    async handle(context, request) {
      const { group_name: part = "", ldap_group_dn: dn = "" } = request.query;
      const matches = nameContains(part);
      if (dn === "") {
        return pageReply(
          request,
          await read(context, (reader) => listGroups(reader, matches)),
          apiGroup,
        );
      }
      const fields = parseGroup({ type: "ldap", dn });
      const group = fields.ok
        ? await read(context, (reader) => findGroup(reader, fields.value))
        : null;
      return pageReply(request, group !== null && matches(group) ? [group] : [], apiGroup);
    },
  }),
  route({
    operation: "createUserGroup",
    method: "POST",
    path: all,
    access: { system: "user-group:create" },
    audit: "user-group",
    schema: { body: groupRequestSchema },
    handle: create,
  }),
  route({
    operation: "searchUserGroups",
    method: "GET",
    path: `${all}/search`,
    access: "user",
    schema: { query: searchQuery, reply: arrayOf(foundGroupSchema) },
    async handle(context, request) {
      const matches = nameContains(request.query.groupname);
      return pageReply(
        request,
        await read(context, (reader) => listGroups(reader, matches)),
        foundGroup,
      );
    },
  }),
  route({
    operation: "getUserGroup",
    method: "GET",
    path: one,
    access: { system: "user-group:read" },
    schema: { params, reply: groupSchema },
    async handle(context, request) {
      const group = await read(context, (reader) => findGroupById(reader, request.params.group));
      return group === null ? groupFailed({ code: "group-unknown" }) : reply(200, apiGroup(group));
    },
  }),
  route({
    operation: "updateUserGroup",
    method: "PUT",
    path: one,
    access: { system: "user-group:update" },
    audit,
    schema: { params, body: groupRequestSchema },
    handle: update,
  }),
  route({
    operation: "deleteUserGroup",
    method: "DELETE",
    path: one,
    access: { system: "user-group:delete" },
    audit,
    schema: { params },
    async handle(context, request) {
      const id = request.params.group;
      const removed = await deleteGroup(context.store, { id, ...changeBy(context, request) });
      return removed.ok ? reply(200, null) : groupFailed(removed.error);
    },
  }),
];

function nameContains(part: string): (group: Group) => boolean {
  const wanted = part.toLowerCase();
  return ({ name }) => name.toLowerCase().includes(wanted);
}

/** Orders by name, and groups of the same name by id. */
function pageReply<Shown>(
  { url, query }: ApiRequest<unknown, PageQuery>,
  groups: readonly Group[],
  show: (group: Group) => Shown,
): ListReply<Shown> {
  const sorted = groups.toSorted((a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1));
  return pagedReply(url, query, { total: groups.length, body: pageOf(sorted, query).map(show) });
}

function foundGroup({ id, name, type }: Group): ApiFoundGroup {
  return { id, group_name: name, group_type: groupTypeIds[type] };
}

function apiGroup(group: Group): ApiGroup {
  return {
    ...foundGroup(group),
    ...(group.type === "ldap" ? { ldap_group_dn: group.dn } : {}),
    ...(group.issuer && { sampan_issuer: group.issuer }),
  };
}

async function create(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiGroupRequest>,
): Promise<ApiReply> {
  const fields = await readGroup(context, request.body);
  if (!fields.ok) return fields.error;
  const issuer = issuerName(request.body.sampan_issuer ?? "") || undefined;
  const refused = issuer
    ? denyIssuerChange(request)
    : await checkInDirectory(context, fields.value);
  if (refused !== null) return refused;
  const created = await createGroup(
    context.store,
    { ...fields.value, issuer },
    changeBy(context, request),
  );
  if (!created.ok) return groupFailed(created.error);
  return { status: 201, headers: { Location: `${all}/${created.value}` }, body: null };
}

async function update(
  context: Context,
  request: ApiRequest<Params, unknown, ApiGroupRequest>,
): Promise<ApiReply> {
  const { group_type: type = 0, ldap_group_dn: dn = "" } = request.body;
  const name = request.body.group_name ?? "";
  const fault = groupNameFault(name);
  if (fault !== null) return failed("bad-request", fault);
  const group = await read(context, (reader) => findGroupById(reader, request.params.group));
  if (group === null) return groupFailed({ code: "group-unknown" });
  const isOtherDn = group.type === "ldap" && dn !== "" && !isSameDn(dn, group.dn);
  if ((type !== 0 && type !== groupTypeIds[group.type]) || isOtherDn) {
    return failed(
      "bad-request",
      `cannot change the type or DN of group ${group.name}; create another group`,
    );
  }
  const issuer = issuerName(request.body.sampan_issuer ?? group.issuer ?? "") || undefined;
  const refused = issuer === group.issuer ? null : denyIssuerChange(request);
  if (refused !== null) return refused;
  const denied =
    group.type === "oidc" && name !== group.name
      ? await denyHandover(context, request, group)
      : null;
  if (denied !== null) return denied;
  const renamed = await renameGroup(context.store, {
    id: group.id,
    name,
    ...changeBy(context, request),
  });
  if (renamed.ok) {
    if (issuer === group.issuer) return reply(200, null);
    const moved = await setIssuer(context.store, [group.id], issuer, changeBy(context, request));
    return moved.ok ? reply(200, null) : groupFailed(moved.error);
  }
  // Harbor's clients do not expect a 409 from this operation.
  return renamed.error.code === "group-exists"
    ? failed("bad-request", `cannot rename group ${group.name}: the group ${name} already exists`)
    : groupFailed(renamed.error);
}

function denyIssuerChange({ identity }: ApiRequest): ApiReply | null {
  return isAdmin(identity)
    ? denyIfExpiring(identity, "change the issuer of a group")
    : failed("forbidden", "only system administrators can change the issuer of a group");
}

/** Renaming an OIDC group hands its roles to other people, so it is restricted like granting them. */
async function denyHandover(
  context: Context,
  { identity }: ApiRequest,
  group: Group,
): Promise<ApiReply | null> {
  const memberships = await read(context, (reader) => listGroupMemberships(reader, [group.id]));
  if (memberships.length === 0) return null;
  if (!isAdmin(identity)) {
    return failed(
      "forbidden",
      `cannot rename group ${group.name}: its project roles would pass to other users; ask an administrator`,
    );
  }
  const grants = await read(context, (reader) => withPermissions(reader, memberships));
  return grants.some(administers)
    ? denyIfExpiring(identity, "rename an OIDC group that administers a project")
    : null;
}
