// The routes under /api/v2.0/users for the caller's own account, and for passwords.

import type { XStatic } from "typebox/schema";
import {
  type ApiPasswordRequest,
  type ApiPermission,
  type ApiUser,
  arrayOf,
  mayInSystem,
  passwordRequestSchema,
  permissionSchema,
  permissionsOfRole,
  repositoriesFor,
  systemCatalogue,
  userSchema,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { findAsked } from "../api/authorization.ts";
import { denyIfExpiringToken, denyTakeover } from "../api/delegation.ts";
import { authFailed, commitFailed, failed, withCode } from "../api/failure.ts";
import type { ApiReply, ApiRequest, Context, ListReply } from "../api/route.ts";
import { read, reply, route } from "../api/route.ts";
import { actorOf } from "../auth/auth.ts";
import { tooMany } from "../auth/failure.ts";
import { newPasswordWeakness } from "../auth/passwords/passwords.ts";
import { subjectIn } from "../auth/permissions/permissions.ts";
import { ownCliSecret } from "./cli-secret.api.ts";
import { setPasswordHash } from "./password.store.ts";
import { apiUser, type UserParams, userFor, userParams } from "./users.api.ts";
import { findUserById } from "./users.store.ts";

const base = "/api/v2.0/users";

const permissionQuery = {
  type: "object",
  properties: { scope: { type: "string", maxLength: 512 }, relative: { type: "boolean" } },
} as const;

export const accountRoutes = [
  route({
    operation: "getCurrentUserInfo",
    method: "GET",
    path: `${base}/current`,
    access: "user",
    schema: { reply: userSchema },
    async handle(context, { identity }) {
      if (identity.type !== "user")
        return failed("precondition", "this operation requires a user account, not a robot");
      const user = await read(context, (reader) => findUserById(reader, identity.id));
      if (user === null) return failed("not-found", "the user was deleted");
      const secret = await ownCliSecret(context, identity, user);
      if (secret === null) return reply(200, apiUser(user));
      return {
        status: 200,
        headers: { "Cache-Control": "no-store" },
        body: withCliSecret(apiUser(user), secret),
      };
    },
  }),
  route({
    operation: "getCurrentUserPermissions",
    method: "GET",
    path: `${base}/current/permissions`,
    access: "user",
    schema: { query: permissionQuery, reply: arrayOf(permissionSchema) },
    handle: permissions,
  }),
  route({
    operation: "updateUserPassword",
    method: "PUT",
    path: `${base}/:user/password`,
    access: "user",
    audit: { resource: "user", state: viaRoute("getUser") },
    schema: { params: userParams, body: passwordRequestSchema },
    handle: changePassword,
  }),
];

function withCliSecret(user: ApiUser, secret: string): ApiUser {
  return { ...user, oidc_user_meta: { ...user.oidc_user_meta, secret } };
}

/**
 * Lists the caller's permissions in a project (`/project/7`), in every project (`/project/*`) or in the
 * system (`/system`). As in Harbor, the scope may go on to name a resource (`/project/7/repository`):
 * a relative list then contains only that resource, as ".", and an absolute list still covers the
 * whole project.
 */
async function permissions(
  context: Context,
  { identity, query }: ApiRequest<unknown, XStatic<typeof permissionQuery>>,
): Promise<ListReply<ApiPermission>> {
  const { scope = "", relative = false } = query;
  const match = /^(\/system|\/project\/([^/]+))(?:\/(.*?))?\/?$/.exec(scope);
  if (match === null) return reply(200, []);
  const [, namespace, name, subresource = ""] = match;
  const shown = (allowed: readonly string[]): ApiPermission[] =>
    allowed.flatMap((permission) => {
      const [resource = "", action = ""] = permission.split(":");
      if (!relative) return { resource: `${namespace}/${resource}`, action };
      if (subresource === "") return { resource, action };
      return resource === subresource ? { resource: ".", action } : [];
    });
  return read(context, async (reader) => {
    if (name === undefined) {
      const subject = await subjectIn(reader, identity, null);
      return reply(200, shown(systemPermissions.filter((each) => mayInSystem(subject, each))));
    }
    const project = await findAsked(reader, { project: name, isName: false });
    if (project === null && name !== "*") return reply(200, []);
    const subject = await subjectIn(reader, identity, project?.name ?? null);
    const all = [...permissionsOfRole("projectAdmin")];
    const held = all.flatMap((permission) => {
      const { none, patterns } = repositoriesFor(subject, project, permission);
      const limit = patterns.length === 0 ? {} : { repositories: [...patterns] };
      return none ? [] : shown([permission]).map((each) => ({ ...each, ...limit }));
    });
    return reply(200, held);
  });
}

const systemPermissions = [
  ...systemCatalogue,
  "configuration:read",
  "configuration:update",
] as const;

async function changePassword(
  context: Context,
  request: ApiRequest<UserParams, unknown, ApiPasswordRequest>,
): Promise<ApiReply> {
  const { identity, params, body } = request;
  const isOwn = identity.type === "user" && identity.id === params.user;
  if (!isOwn) return setPassword(context, request);
  if (identity.external !== undefined) return refuseExternal(identity.name);
  const changed = await context.auth.changePassword({
    user: identity.name,
    oldPassword: body.old_password ?? "",
    newPassword: body.new_password,
    clientAddress: request.clientAddress,
    nowMs: context.env.clock.now(),
  });
  if (changed.ok) return reply(200, null);
  switch (changed.error.code) {
    case "wrong":
      return withCode("wrong-old-password", failed("forbidden", "the old password is wrong"));
    case "password-weak":
      return failed("bad-request", changed.error.message);
    case "too-many":
      return authFailed(tooMany(changed.error.retryAfterS));
    case "user-unknown":
      return noUser;
    default:
      return commitFailed(changed.error);
  }
}

/** Sets another user's password, which does not require the old one. */
async function setPassword(
  context: Context,
  request: ApiRequest<UserParams, unknown, ApiPasswordRequest>,
): Promise<ApiReply> {
  const user = await userFor(context, request, "user:update");
  // Harbor's OpenAPI document has no 404 for this operation.
  if (!user.ok) return user.error.status === 404 ? noUser : user.error;
  if (user.value.external !== undefined) return refuseExternal(user.value.name);
  const denied =
    denyIfExpiringToken(request.identity, "set the password of another user") ??
    (await read(context, (reader) => denyTakeover(reader, request.identity, user.value)));
  if (denied !== null) return denied;
  const { new_password: password } = request.body;
  const weakness = newPasswordWeakness(password);
  if (weakness !== null) return failed("bad-request", weakness);
  const hash = await context.auth.hashPassword(password);
  if (!hash.ok) return authFailed(hash.error);
  const { id, name } = user.value;
  const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
  const set = await setPasswordHash(context.store, { id, name, passwordHash: hash.value, ...by });
  if (set.ok) {
    context.auth.forgetWrong();
    return reply(200, null);
  }
  return set.error.code === "user-unknown" ? noUser : commitFailed(set.error);
}

const noUser = failed("bad-request", "user not found");

function refuseExternal(name: string): ApiReply {
  const message = `cannot set the password of ${name}: the login provider manages it; change it there`;
  return failed("forbidden", message);
}
