// The routes of /api/v2.0/users. Those for the caller's own account are in account.api.ts.

import { err, ok, type Result } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiFoundUser,
  type ApiProfileRequest,
  type ApiUser,
  type ApiUserDisabledRequest,
  type ApiUserRequest,
  adminRequestSchema,
  arrayOf,
  type CommitFailure,
  foundUserSchema,
  isoTime,
  mayInSystem,
  pathParams,
  profileRequestSchema,
  type SystemPermission,
  userDisabledRequestSchema,
  userRequestSchema,
  userSchema,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { denyIfExpiring, denyIfExpiringToken } from "../api/delegation.ts";
import { authFailed, commitFailed, failed, unauthorized } from "../api/failure.ts";
import type { Condition, Filtered } from "../api/filter.ts";
import { type Listing, listed } from "../api/listing.ts";
import { pagedReply, pageQuery } from "../api/paging.ts";
import type { ApiReply, ApiRequest, Audit, Context } from "../api/route.ts";
import { read, reply, route } from "../api/route.ts";
import { actorOf, type Identity } from "../auth/auth.ts";
import { newPasswordWeakness } from "../auth/passwords/passwords.ts";
import { isAdmin, subjectIn } from "../auth/permissions/permissions.ts";
import { adminId } from "./tables.store.ts";
import { externalProfileProblem, profileProblem, userNameProblem } from "./user-profile.core.ts";
import { deleteUser } from "./user-removal.store.ts";
import {
  changeUser,
  createUser,
  type External,
  findUserById,
  findUsers,
  findUsersIgnoringCase,
  isAdministrator,
  type User,
  type UserChangeFailure,
  type UserCreationFailure,
} from "./users.store.ts";

const base = "/api/v2.0/users";
const one = `${base}/:user`;

export const userParams = pathParams({ user: { type: "integer", minimum: 1 } });
export type UserParams = XStatic<typeof userParams>;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...pageQuery,
    username: { type: "string", maxLength: 255 },
    email: { type: "string", maxLength: 255 },
  },
} as const;
type ListQuery = XStatic<typeof listQuery>;

const searchQuery = {
  type: "object",
  required: ["page", "page_size", "username"],
  properties: { ...pageQuery, username: { type: "string", maxLength: 255 } },
} as const;

const audit: Audit = { resource: "user", state: viaRoute("getUser") };

export const userRoutes = [
  route({
    operation: "listUsers",
    method: "GET",
    path: base,
    access: { system: "user:list" },
    schema: { query: listQuery, reply: arrayOf(userSchema) },
    async handle(context, request) {
      const { query, url } = request;
      return read(context, async (reader) => {
        const page = await listed(usersOf(reader), query, conditionsOf(query));
        if (!page.ok) return page.error;
        const { items, total } = page.value;
        return pagedReply(url, query, { total, body: items.map(apiUser) });
      });
    },
  }),
  route({
    operation: "searchUsers",
    method: "GET",
    path: `${base}/search`,
    access: "user",
    schema: { query: searchQuery, reply: arrayOf(foundUserSchema) },
    /** Finds users to add as members. Returns only names and ids. */
    async handle(context, request) {
      const { query } = request;
      // `q` and `sort` are ignored: they would reveal fields that this caller may not read.
      const page = { page: query.page, page_size: query.page_size };
      const byName = { field: "username", type: "has", value: query.username } as const;
      const found = await read(context, (reader) => listed(usersOf(reader), page, [byName]));
      if (!found.ok) return found.error;
      const { items, total } = found.value;
      const body: ApiFoundUser[] = items.map(({ id, name }) => ({ user_id: id, username: name }));
      return pagedReply(request.url, query, { total, body });
    },
  }),
  route({
    operation: "createUser",
    method: "POST",
    path: base,
    access: "anyone",
    audit: "user",
    schema: { body: userRequestSchema },
    handle: create,
  }),
  route({
    operation: "getUser",
    method: "GET",
    path: one,
    access: "user",
    schema: { params: userParams, reply: userSchema },
    async handle(context, request) {
      const user = await userFor(context, request, "user:read");
      return user.ok ? reply(200, apiUser(user.value)) : user.error;
    },
  }),
  route({
    operation: "updateUserProfile",
    method: "PUT",
    path: one,
    access: "user",
    audit,
    schema: { params: userParams, body: profileRequestSchema },
    async handle(context, request) {
      const user = await userFor(context, request, "user:update");
      if (!user.ok) return user.error;
      const fields = profileOf(request.body);
      if (user.value.external !== undefined) {
        const problem = externalProfileProblem(user.value, fields);
        if (problem !== null) return failed("bad-request", problem);
        return change(context, request, { comment: fields.comment });
      }
      const problem = profileProblem(fields);
      if (problem !== null) return failed("bad-request", problem);
      return change(context, request, fields);
    },
  }),
  route({
    operation: "deleteUser",
    method: "DELETE",
    path: one,
    access: { system: "user:delete" },
    audit,
    schema: { params: userParams },
    async handle(context, request) {
      const { params, identity } = request;
      const isSelf = identity.type === "user" && identity.id === params.user;
      if (isSelf || params.user === adminId) {
        return failed("forbidden", "cannot delete your own account or the initial administrator");
      }
      const user = await userFor(context, request, "user:delete");
      if (!user.ok) return user.error;
      const by = changeBy(context, identity);
      const removed = await deleteUser(context.store, { id: params.user, ...by });
      return removed.ok ? reply(200, null) : userFailed(removed.error, params.user);
    },
  }),
  route({
    operation: "setUserSysAdmin",
    method: "PUT",
    path: `${one}/sysadmin`,
    access: { system: "user:update" },
    audit,
    schema: { params: userParams, body: adminRequestSchema },
    async handle(context, request) {
      const { sysadmin_flag: admin = false } = request.body;
      // Otherwise a robot with `user:update` could create an administrator for itself.
      if (!isAdmin(request.identity))
        return failed(
          "forbidden",
          "only an administrator can grant or revoke the administrator role",
        );
      if (request.params.user === adminId && !admin) {
        return failed(
          "forbidden",
          "cannot revoke the administrator role of the initial administrator",
        );
      }
      const denied = admin ? denyIfExpiring(request.identity, "appoint an administrator") : null;
      return denied ?? change(context, request, { admin });
    },
  }),
  route({
    operation: "sampanSetUserDisabled",
    method: "PUT",
    path: `${one}/disabled`,
    access: { system: "user:update" },
    audit,
    schema: { params: userParams, body: userDisabledRequestSchema },
    handle: setDisabled,
  }),
];

function usersOf(reader: Snapshot): Listing<User> {
  return {
    order: "username",
    searched: "username",
    sorts: {
      username: ({ name }) => name,
      user_id: ({ id }) => id,
      email: ({ email }) => email,
      realname: ({ realName }) => realName,
      comment: ({ comment }) => comment,
      sysadmin_flag: ({ admin }) => Number(admin),
      disabled: ({ disabled }) => Number(disabled),
      creation_time: ({ createdMs }) => createdMs,
      update_time: ({ updatedMs }) => updatedMs,
    },
    fields: [
      "user_id",
      "email",
      "username_or_email",
      "realname",
      "comment",
      "sysadmin_flag",
      "disabled",
      "deleted",
      "creation_time",
      "update_time",
    ],
    filtered: (users) => users.map(filtered),
    page: (page) => findUsers(reader, page),
    async indexed({ conditions: [only, ...more], keys, ...page }) {
      const isByName = keys.every(({ field, descending }) => field === "username" && !descending);
      if (only?.field !== "username" || only.type !== "has" || more.length > 0 || !isByName)
        return null;
      return await findUsersIgnoringCase(reader, { part: only.value, ...page });
    },
  };
}

function filtered(user: User): Filtered {
  return {
    username: user.name,
    user_id: user.id,
    email: user.email,
    realname: user.realName,
    username_or_email: [user.name, user.email],
    comment: user.comment,
    sysadmin_flag: user.admin,
    disabled: user.disabled,
    deleted: false,
    creation_time: isoTime(user.createdMs),
    update_time: isoTime(user.updatedMs),
  };
}

/** Harbor accepts these two parameters in addition to `q`. */
function conditionsOf({ username = "", email = "" }: ListQuery): Condition[] {
  return Object.entries({ username, email }).flatMap(([field, value]) =>
    value === "" ? [] : [{ field, type: "has", value }],
  );
}

/** Harbor's `subiss` is the subject followed by the issuer. */
function oidcMeta({ id, createdMs, updatedMs }: User, { subject, issuer }: External) {
  return {
    id,
    user_id: id,
    subiss: subject + issuer,
    creation_time: isoTime(createdMs),
    update_time: isoTime(updatedMs),
  };
}

export function apiUser(user: User): ApiUser {
  const { external, secondFactor } = user;
  return {
    user_id: user.id,
    username: user.name,
    email: user.email,
    realname: user.realName,
    comment: user.comment,
    sysadmin_flag: user.admin,
    admin_role_in_auth: external?.admin ?? false,
    auth_source: external?.provider ?? "local",
    ...(external?.provider === "oidc" ? { oidc_user_meta: oidcMeta(user, external) } : {}),
    disabled: user.disabled,
    ...(secondFactor && {
      second_factor: { recovery_codes_left: secondFactor.recoveryHashes.length },
    }),
    ...(user.imported === undefined ? {} : { imported_from: user.imported.origin }),
    creation_time: isoTime(user.createdMs),
    update_time: isoTime(user.updatedMs),
  };
}

async function create(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiUserRequest>,
): Promise<ApiReply> {
  const { identity, body } = request;
  const refused = await refuseCreation(context, identity);
  if (refused !== null) return refused;
  const name = (body.username ?? "").normalize("NFC");
  const profile = profileOf(body);
  const problem = userNameProblem(name) ?? profileProblem(profile);
  if (problem !== null) return failed("bad-request", problem);
  const { robot_name_prefix: prefix } = await context.auth.configuration();
  if (name.startsWith(prefix))
    return failed("bad-request", `username must not start with the robot prefix ${prefix}`);
  const weakness = newPasswordWeakness(body.password ?? "");
  if (weakness !== null) return failed("bad-request", weakness);
  const client = identity.type === "anonymous" ? request : undefined;
  const hash = await context.auth.hashPassword(body.password ?? "", client);
  if (!hash.ok) return authFailed(hash.error);
  // A self-registration is logged under the new user's name.
  const actor = identity.type === "anonymous" ? name : actorOf(identity);
  const nowMs = context.env.clock.now();
  const person = { name, ...profile, admin: false, passwordHash: hash.value };
  const created = await createUser(context.store, { ...person, actor, nowMs });
  if (!created.ok) return userFailed(created.error);
  context.auth.forgetWrong();
  return { status: 201, headers: { Location: `${base}/${created.value.id}` }, body: null };
}

function profileOf({ email, realname, comment }: ApiProfileRequest) {
  return { email: email ?? "", realName: realname ?? "", comment: comment ?? "" };
}

/** Returns null if the caller may create users or self-registration is on, or else the denial. */
async function refuseCreation(context: Context, identity: Identity): Promise<ApiReply | null> {
  const { self_registration: isOpen } = await context.auth.configuration();
  if (isOpen) return null;
  const subject = await read(context, (reader) => subjectIn(reader, identity, null));
  if (mayInSystem(subject, "user:create")) return denyIfExpiringToken(identity, "create a user");
  if (identity.type === "anonymous") return unauthorized("authentication required");
  return failed("forbidden", "only administrators can create users");
}

/**
 * Returns the user in the path if it is the caller or the caller has the permission, or else an
 * error response. Only an administrator may change an administrator.
 */
export async function userFor(
  context: Context,
  { identity, params }: ApiRequest<UserParams>,
  permission: SystemPermission,
): Promise<Result<User, ApiReply>> {
  return read(context, async (reader) => {
    const user = await findUserById(reader, params.user);
    const isSelf = identity.type === "user" && identity.id === params.user;
    const subject = await subjectIn(reader, identity, null);
    const isHidden = !isSelf && !mayInSystem(subject, permission);
    if (isHidden) return err(failed("forbidden", `you lack the permission ${permission}`));
    if (user === null) return err(unknownUser(params.user));
    const isAbove =
      isAdministrator(user) && !isSelf && !isAdmin(identity) && permission !== "user:read";
    return isAbove
      ? err(failed("forbidden", "only an administrator can modify or delete another administrator"))
      : ok(user);
  });
}

function unknownUser(id: number): ApiReply {
  return failed("not-found", `user ${id} not found`);
}

async function change(
  context: Context,
  request: ApiRequest<UserParams>,
  fields: Parameters<typeof changeUser>[1]["fields"],
): Promise<ApiReply> {
  const { params, identity } = request;
  const by = changeBy(context, identity);
  const changed = await changeUser(context.store, { id: params.user, fields, ...by });
  if (changed.ok) return reply(200, null);
  // Harbor's API specifies 409 only for the creation of a user.
  if (changed.error.code === "email-taken") return failed("bad-request", emailTaken);
  return userFailed(changed.error, params.user);
}

function changeBy(context: Context, identity: Identity) {
  const by = { actor: actorOf(identity), nowMs: context.env.clock.now() };
  return identity.type === "user" ? { ...by, actorId: identity.id } : by;
}

async function setDisabled(
  context: Context,
  request: ApiRequest<UserParams, unknown, ApiUserDisabledRequest>,
): Promise<ApiReply> {
  const { identity, params } = request;
  const { disabled } = request.body;
  if (identity.type !== "user" || !identity.admin) {
    return failed("forbidden", "only an administrator can disable or enable a user");
  }
  if (disabled && identity.id === params.user) {
    return failed("forbidden", "cannot disable your own account; ask another administrator");
  }
  const denied = disabled ? null : denyIfExpiring(identity, "enable a user");
  if (denied !== null) return denied;
  const changed = await change(context, request, { disabled });
  if (!disabled) context.auth.forgetWrong();
  return changed;
}

const emailTaken = "a user with this email address already exists";

export function userFailed(
  failure: UserCreationFailure | UserChangeFailure | CommitFailure,
  id = 0,
): ApiReply {
  switch (failure.code) {
    case "user-exists":
      return failed("conflict", "a user with this username already exists");
    case "name-too-similar":
      return failed(
        "conflict",
        "username differs from an existing user's only in case or in look-alike characters",
      );
    case "email-taken":
      return failed("conflict", emailTaken);
    case "last-administrator":
      return failed(
        "forbidden",
        `cannot remove administrator ${id}: it may be the last enabled one; ask another local administrator`,
      );
    case "user-unknown":
      return unknownUser(id);
    default:
      return commitFailed(failure);
  }
}
