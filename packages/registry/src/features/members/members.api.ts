// The routes of /api/v2.0/projects/{project}/members. A member's id is the user's id, so it stays
// the same if the user is removed and added again.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import { actorOf } from "../../auth/auth.ts";
import { subjectIn } from "../../auth/permissions.ts";
import { type Role, roleIds, roleOfId } from "../../core/rbac.ts";
import { missingForRole } from "../../core/robot-permissions.ts";
import { denyIfExpiring } from "../../management/delegation.ts";
import { commitFailed, failed } from "../../management/failure.ts";
import { pagedReply, pageOf, pageQuery } from "../../management/paging.ts";
import type { ApiReply, ApiRequest, Context, Route } from "../../management/route.ts";
import { projectIn, projectParams, read, reply } from "../../management/route.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import type { ApiMember, ApiMemberRequest, ApiRoleRequest } from "../../schema/index.ts";
import {
  arrayOf,
  memberRequestSchema,
  memberSchema,
  roleRequestSchema,
} from "../../schema/index.ts";
import type { Project } from "../projects/projects.store.ts";
import { findUser, findUserById, findUserNames } from "../users/users.store.ts";
import {
  addMember,
  findMember,
  listMembers,
  type Member,
  type MemberFailure,
  membersMax,
  removeMember,
  setMemberRole,
} from "./members.store.ts";

const all = "/api/v2.0/projects/:project/members";
const one = `${all}/:member`;

const memberParams = {
  type: "object",
  required: ["project", "member"],
  properties: { ...projectParams.properties, member: { type: "integer", minimum: 1 } },
} as const;
type MemberParams = XStatic<typeof memberParams>;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    page: pageQuery.page,
    page_size: pageQuery.page_size,
    entityname: { type: "string", maxLength: 255 },
  },
} as const;

export const memberRoutes: readonly Route[] = [
  {
    operation: "listProjectMembers",
    method: "GET",
    path: all,
    access: { project: "member:list" },
    schema: {
      params: projectParams,
      query: listQuery,
      reply: arrayOf(memberSchema),
    },
    handle: list,
  },
  {
    operation: "createProjectMember",
    method: "POST",
    path: all,
    access: { project: "member:create" },
    schema: { params: projectParams, body: memberRequestSchema },
    handle: create,
  },
  {
    operation: "getProjectMember",
    method: "GET",
    path: one,
    access: { project: "member:read" },
    schema: { params: memberParams, reply: memberSchema },
    handle: get,
  },
  {
    operation: "updateProjectMember",
    method: "PUT",
    path: one,
    access: { project: "member:update" },
    schema: { params: memberParams, body: roleRequestSchema },
    handle: update,
  },
  {
    operation: "deleteProjectMember",
    method: "DELETE",
    path: one,
    access: { project: "member:delete" },
    schema: { params: memberParams },
    handle: remove,
  },
];

/** Lists members by name. It reads all of them, as a project has at most `membersMax`. */
async function list(
  context: Context,
  request: ApiRequest<unknown, XStatic<typeof listQuery>>,
): Promise<ApiReply> {
  const project = projectIn(request);
  const { query } = request;
  const members = await read(context, (reader) => namedMembers(reader, project));
  const found = members.filter(
    ({ entity_name: name }) => (query.entityname ?? "") === "" || name === query.entityname,
  );
  return pagedReply(request.url, query, { total: found.length, body: pageOf(found, query) });
}

async function namedMembers(reader: Reader, project: Project): Promise<ApiMember[]> {
  const members = await listMembers(reader, project.name);
  const names = await findUserNames(
    reader,
    members.map(({ userId }) => userId),
  );
  const named = members.flatMap((member) => {
    const name = names.get(member.userId);
    return name === undefined ? [] : apiMember(project, member, name);
  });
  return named.sort((a, b) => (a.entity_name < b.entity_name ? -1 : 1));
}

function apiMember(project: Project, { userId, role }: Member, name: string): ApiMember {
  return {
    id: userId,
    project_id: project.id,
    entity_id: userId,
    entity_name: name,
    entity_type: "u",
    role_id: roleIds[role],
    role_name: role,
  };
}

async function create(
  context: Context,
  request: ApiRequest<XStatic<typeof projectParams>, unknown, ApiMemberRequest>,
): Promise<ApiReply> {
  const project = projectIn(request);
  const role = readRole(request.body);
  if (!role.ok) return role.error;
  const userId = await read(context, (reader) => readUser(reader, request.body));
  if (!userId.ok) return failed("bad-request", userId.error);
  const missing = await missingRight(context, request, role.value);
  if (missing !== null) return missing;
  const change = { ...changeBy(context, request), userId: userId.value, role: role.value };
  const added = await addMember(context.store, change);
  if (!added.ok) return memberFailed(added.error, project.name);
  const location = `/api/v2.0/projects/${request.params.project}/members/${userId.value}`;
  return { status: 201, headers: { Location: location }, body: null };
}

/** Returns the user's id or an error message. An id wins over a name, and a user over a group. */
async function readUser(
  reader: Reader,
  { member_user: person, member_group: group }: ApiMemberRequest,
): Promise<Result<number, string>> {
  const { user_id: id = 0, username: name = "" } = person ?? {};
  if (id > 0) {
    const user = await findUserById(reader, id);
    return user === null ? err(`user ${id} not found`) : ok(id);
  }
  if (name !== "") {
    const user = await findUser(reader, name);
    return user === null ? err(`user ${name} not found`) : ok(user.id);
  }
  const { id: groupId = 0, group_name: groupName = "", ldap_group_dn: dn = "" } = group ?? {};
  if (groupId > 0 || groupName !== "" || dn !== "") {
    return err("groups are not supported yet; add each user with member_user");
  }
  return err("member_user.user_id or member_user.username is required");
}

function readRole({ role_id: id }: ApiRoleRequest): Result<Role, ApiReply> {
  const role = roleOfId(id);
  if (role !== null) return ok(role);
  const known = Object.entries(roleIds).map(([name, number]) => `${number} (${name})`);
  return err(failed("bad-request", `role_id must be one of ${known.join(", ")}`));
}

/**
 * Returns a 403 reply if the caller cannot give the role. A robot must have the role's permissions
 * itself. A project administrator can create lasting robots, so an expiring credential cannot
 * appoint one.
 */
async function missingRight(
  context: Context,
  request: ApiRequest,
  role: Role,
): Promise<ApiReply | null> {
  const { identity } = request;
  const project = projectIn(request);
  const subject = await read(context, (reader) => subjectIn(reader, identity, project.name));
  const missing = missingForRole(subject, project, role);
  if (missing === null) {
    return role === "projectAdmin"
      ? denyIfExpiring(identity, "appoint a project administrator")
      : null;
  }
  const message = `${actorOf(identity)} lacks the permission ${missing} in project ${project.name}`;
  return failed("forbidden", `cannot grant the role ${role}: ${message}`);
}

async function get(context: Context, request: ApiRequest<MemberParams>): Promise<ApiReply> {
  const project = projectIn(request);
  const { member: userId } = request.params;
  return read(context, async (reader) => {
    const member = await findMember(reader, project.name, userId);
    const user = member === null ? null : await findUserById(reader, userId);
    if (member === null || user === null) return unknownMember(project.name);
    return reply(200, apiMember(project, member, user.name));
  });
}

async function update(
  context: Context,
  request: ApiRequest<MemberParams, unknown, ApiRoleRequest>,
): Promise<ApiReply> {
  const role = readRole(request.body);
  if (!role.ok) return role.error;
  const { member: userId } = request.params;
  const { name } = projectIn(request);
  const member = await read(context, (reader) => findMember(reader, name, userId));
  if (member === null) return unknownMember(name);
  const missing = await missingRight(context, request, role.value);
  if (missing !== null) return missing;
  const change = { ...changeBy(context, request), userId, role: role.value };
  const changed = await setMemberRole(context.store, change);
  return changed.ok ? reply(200, null) : memberFailed(changed.error, change.project);
}

async function remove(context: Context, request: ApiRequest<MemberParams>): Promise<ApiReply> {
  const change = { ...changeBy(context, request), userId: request.params.member };
  const removed = await removeMember(context.store, change);
  return removed.ok ? reply(200, null) : memberFailed(removed.error, change.project);
}

function changeBy(context: Context, request: ApiRequest) {
  const { name: project } = projectIn(request);
  return { project, actor: actorOf(request.identity), nowMs: context.env.clock.now() };
}

function unknownMember(project: string): ApiReply {
  return failed("not-found", `member not found in project ${project}`);
}

function memberFailed(failure: MemberFailure | CommitFailure, project: string): ApiReply {
  switch (failure.code) {
    case "project-unknown":
      return failed("not-found", `project ${project} not found`);
    case "user-unknown":
      return failed("bad-request", "the user was deleted");
    case "group-unknown":
      return failed("bad-request", "the group was deleted");
    case "member-exists":
      return failed("conflict", `the user is already a member of project ${project}`);
    case "members-too-many":
      return failed("bad-request", `a project can have at most ${membersMax} members`);
    case "member-unknown":
      return unknownMember(project);
    default:
      return commitFailed(failure);
  }
}
