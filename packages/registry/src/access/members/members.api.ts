// The routes of /api/v2.0/projects/{project}/members.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiMember,
  type ApiMemberRequest,
  type ApiRoleRequest,
  arrayOf,
  type CommitFailure,
  dnCharsMax,
  idOfRole,
  isSameDn,
  memberRequestSchema,
  memberRoleOf,
  memberSchema,
  type Project,
  parseRepositoryLimit,
  pathParams,
  roleIds,
  roleRequestSchema,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { denyAssignment, denyMemberChange } from "../api/delegation.ts";
import { commitFailed, failed } from "../api/failure.ts";
import { pagedReply, pageOf, pageQuery } from "../api/paging.ts";
import type { ApiReply, ApiRequest, Audit, Context } from "../api/route.ts";
import { projectIn, projectParams, read, reply, route } from "../api/route.ts";
import { actorOf } from "../auth/auth.ts";
import { findGroupsById, groupRecords } from "../groups/group-records.store.ts";
import { resolveGroup } from "../groups/group-request.api.ts";
import { findCustomRole, findRoleName } from "../roles/role-records.store.ts";
import { findUser, findUserById, findUserNames } from "../users/users.store.ts";
import {
  type Assignment,
  addMember,
  findMemberById,
  findNamedMember,
  idOf,
  listGroupMembers,
  listMembers,
  listMembersNamed,
  type MemberFailure,
  type MemberRef,
  memberIdOf,
  membersMax,
  type NamedMember,
  removeMember,
  setMemberRole,
} from "./members.store.ts";

const all = "/api/v2.0/projects/:project/members";
const one = `${all}/:member`;

const memberParams = pathParams({
  ...projectParams.properties,
  member: { type: "integer", minimum: 1 },
});
type MemberParams = XStatic<typeof memberParams>;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    page: pageQuery.page,
    page_size: pageQuery.page_size,
    entityname: { type: "string", maxLength: dnCharsMax },
  },
} as const;

const audit: Audit = { resource: "member", state: viaRoute("getProjectMember") };

export const memberRoutes = [
  route({
    operation: "listProjectMembers",
    method: "GET",
    path: all,
    access: { project: "member:list" },
    schema: {
      params: projectParams,
      query: listQuery,
      reply: arrayOf(memberSchema),
    },
    /** Lists members by name. Without a name it reads all of them, as a project has at most `membersMax`. */
    async handle(context, request) {
      const project = projectIn(request);
      const { query } = request;
      const wanted = query.entityname ?? "";
      return read(context, async (reader) => {
        const found = (await namedMembers(reader, project, wanted)).filter(
          ({ name, dn }) => wanted === "" || name === wanted || (dn !== "" && isSameDn(dn, wanted)),
        );
        const body = await Promise.all(
          pageOf(found, query).map(async (member) =>
            apiMember(project, member, await findRoleName(reader, member.role)),
          ),
        );
        return pagedReply(request.url, query, { total: found.length, body });
      });
    },
  }),
  route({
    operation: "createProjectMember",
    method: "POST",
    path: all,
    access: { project: "member:create" },
    audit: "member",
    schema: { params: projectParams, body: memberRequestSchema },
    handle: create,
  }),
  route({
    operation: "getProjectMember",
    method: "GET",
    path: one,
    access: { project: "member:read" },
    schema: { params: memberParams, reply: memberSchema },
    async handle(context, request) {
      const project = projectIn(request);
      const ref = await memberIn(context, request);
      if (ref === null) return unknownMember(project.name);
      const member = await read(context, (reader) =>
        findNamedMember(reader, { project: project.name, ...ref }),
      );
      if (member === null) return unknownMember(project.name);
      const roleName = await read(context, (reader) => findRoleName(reader, member.role));
      return reply(200, apiMember(project, { ...ref, ...member }, roleName));
    },
  }),
  route({
    operation: "updateProjectMember",
    method: "PUT",
    path: one,
    access: { project: "member:update" },
    audit,
    schema: { params: memberParams, body: roleRequestSchema },
    handle: update,
  }),
  route({
    operation: "deleteProjectMember",
    method: "DELETE",
    path: one,
    access: { project: "member:delete" },
    audit,
    schema: { params: memberParams },
    async handle(context, request) {
      const member = await memberIn(context, request);
      if (member === null) return unknownMember(projectIn(request).name);
      const change = { ...changeBy(context, request), ...member };
      const removed = await removeMember(context.store, change, (reader, current) =>
        denyMemberChange(reader, request.identity, projectIn(request), current),
      );
      return removed.ok ? reply(200, null) : memberFailed(removed.error, change.project);
    },
  }),
];

/** If `wanted` is not empty, it may leave out the users with other names. */
async function namedMembers(
  reader: Reader,
  project: Project,
  wanted: string,
): Promise<(MemberRef & NamedMember)[]> {
  const members = await (wanted === ""
    ? listMembers(reader, project.name)
    : listMembersNamed(reader, project.name, wanted));
  const names = await findUserNames(
    reader,
    members.map(({ userId }) => userId),
  );
  const users = members.flatMap((member) => {
    const name = names.get(member.userId);
    return name === undefined ? [] : { ...member, name, dn: "" };
  });
  const byGroup = new Map(
    (await listGroupMembers(reader, project.name)).map((member) => [member.groupId, member]),
  );
  const groups = (await findGroupsById(reader, [...byGroup.keys()], groupRecords.readable)).flatMap(
    ({ id, name, dn }) => {
      const member = byGroup.get(id);
      return member === undefined ? [] : { ...member, name, dn };
    },
  );
  return [...users, ...groups].sort((a, b) =>
    a.name === b.name ? memberIdOf(a) - memberIdOf(b) : a.name < b.name ? -1 : 1,
  );
}

function apiMember(project: Project, member: MemberRef & NamedMember, roleName: string): ApiMember {
  const { name, dn, role, repositories } = member;
  return {
    id: memberIdOf(member),
    project_id: project.id,
    entity_id: idOf(member),
    entity_name: name,
    entity_type: "userId" in member ? "u" : "g",
    role_id: idOfRole(role),
    role_name: roleName,
    ...(repositories && { repositories: [...repositories] }),
    ...(dn === "" ? {} : { sampan_ldap_group_dn: dn }),
  };
}

async function create(
  context: Context,
  request: ApiRequest<XStatic<typeof projectParams>, unknown, ApiMemberRequest>,
): Promise<ApiReply> {
  const project = projectIn(request);
  const wanted = await readAssignment(context, project, request.body);
  if (!wanted.ok) return wanted.error;
  if (!namesMember(request.body)) {
    const message = "member_group, member_user.user_id or member_user.username is required";
    return failed("bad-request", message);
  }
  // This check comes first, because resolving the member may create a user or a group.
  const denied = await read(context, (reader) =>
    denyAssignment(reader, request.identity, project, wanted.value),
  );
  if (denied !== null) return denied;
  const member = await resolveMember(context, request);
  if (!member.ok) return member.error;
  const change = { ...changeBy(context, request), ...member.value, ...wanted.value };
  const added = await addMember(context.store, change);
  if (!added.ok) return memberFailed(added.error, project.name);
  const stored = await read(context, (reader) => findNamedMember(reader, change));
  const id = memberIdOf({ ...member.value, ...stored });
  const location = `/api/v2.0/projects/${request.params.project}/members/${id}`;
  return { status: 201, headers: { Location: location }, body: null };
}

function namesMember({ member_user: user, member_group: group }: ApiMemberRequest): boolean {
  const hasId = (user?.user_id ?? 0) > 0 || (group?.id ?? 0) > 0;
  return hasId || [user?.username, group?.group_name, group?.ldap_group_dn].some(Boolean);
}

/** As in Harbor, an id wins over a name, and then a user over a group. */
async function resolveMember(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiMemberRequest>,
): Promise<Result<MemberRef, ApiReply>> {
  const { user_id: userId = 0, username = "" } = request.body.member_user ?? {};
  const group = request.body.member_group ?? {};
  const { id: groupId = 0 } = group;
  if (userId > 0) {
    const user = await read(context, (reader) => findUserById(reader, userId));
    return user === null ? err(failed("bad-request", `user ${userId} not found`)) : ok({ userId });
  }
  if (username !== "" && groupId <= 0)
    return resolveUser(context, username, actorOf(request.identity));
  const resolved = await resolveGroup(context, group, changeBy(context, request));
  return resolved.ok ? ok({ groupId: resolved.value }) : resolved;
}

/** A person in the LDAP directory who has never logged in gets an account now. */
async function resolveUser(
  context: Context,
  name: string,
  actor: string,
): Promise<Result<MemberRef, ApiReply>> {
  const known = await read(context, (reader) => findUser(reader, name));
  const found = known === null ? await context.auth.external.resolveUser(name, actor) : ok(known);
  if (found.ok) {
    if (found.value === null) return err(failed("bad-request", `user ${name} not found`));
    return ok({ userId: found.value.id });
  }
  switch (found.error.code) {
    case "account-refused":
      return err(failed("bad-request", found.error.message));
    case "provider-unavailable":
      return err(
        failed(
          "unavailable",
          `cannot look up user ${name}: the login provider is unavailable; try again later`,
        ),
      );
    default:
      return err(commitFailed(found.error));
  }
}

async function readAssignment(
  context: Context,
  project: Project,
  { role_id: id, repositories }: ApiRoleRequest,
): Promise<Result<Assignment, ApiReply>> {
  const role = memberRoleOf(id);
  if (
    typeof role === "number" &&
    (await read(context, (reader) => findCustomRole(reader, id))) === null
  ) {
    const known = Object.entries(roleIds).map(([name, number]) => `${number} (${name})`);
    return err(
      failed(
        "bad-request",
        `role_id must be one of ${known.join(", ")}, or the id of a custom role`,
      ),
    );
  }
  if (repositories === undefined) return ok({ role });
  const limit = parseRepositoryLimit(repositories, project.name);
  return limit.ok
    ? ok({ role, repositories: limit.value })
    : err(failed("bad-request", limit.error));
}

async function update(
  context: Context,
  request: ApiRequest<MemberParams, unknown, ApiRoleRequest>,
): Promise<ApiReply> {
  const { identity } = request;
  const project = projectIn(request);
  const wanted = await readAssignment(context, project, request.body);
  if (!wanted.ok) return wanted.error;
  const member = await memberIn(context, request);
  if (member === null) return unknownMember(project.name);
  const change = { ...changeBy(context, request), ...member, ...wanted.value };
  const changed = await setMemberRole(
    context.store,
    change,
    async (reader, current) =>
      (await denyAssignment(reader, identity, project, { ...current, ...wanted.value })) ??
      denyMemberChange(reader, identity, project, current),
  );
  return changed.ok ? reply(200, null) : memberFailed(changed.error, change.project);
}

function memberIn(context: Context, request: ApiRequest<MemberParams>): Promise<MemberRef | null> {
  const { name } = projectIn(request);
  return read(context, (reader) => findMemberById(reader, name, request.params.member));
}

function changeBy(context: Context, request: ApiRequest) {
  const { name: project } = projectIn(request);
  return { project, actor: actorOf(request.identity), nowMs: context.env.clock.now() };
}

function unknownMember(project: string): ApiReply {
  return failed("not-found", `member not found in project ${project}`);
}

function memberFailed(
  failure: MemberFailure | CommitFailure | ApiReply,
  project: string,
): ApiReply {
  if ("status" in failure) return failure;
  switch (failure.code) {
    case "project-unknown":
      return failed("not-found", `project ${project} not found`);
    case "user-unknown":
      return failed("bad-request", "the user was deleted");
    case "group-unknown":
      return failed("bad-request", "the group was deleted");
    case "role-unknown":
      return failed("bad-request", "the role was deleted");
    case "member-exists":
      return failed("conflict", `the user or group is already a member of project ${project}`);
    case "members-too-many":
      return failed("bad-request", `a project can have at most ${membersMax} members`);
    case "member-unknown":
      return unknownMember(project);
    default:
      return commitFailed(failure);
  }
}
