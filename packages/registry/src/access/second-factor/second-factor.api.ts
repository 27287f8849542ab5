// The routes of the second factor. Those for a user's own account take the password in the body: a user
// who must enrol has no session yet, and a stolen session or token must not be able to change the factor.

import { err, type Result } from "@sampan/env";
import {
  type ApiAccessTokenCreated,
  type ApiEnrolmentRequest,
  type ApiRecoveryCodes,
  accessTokenCreatedSchema,
  authenticatorKeySchema,
  enrolmentRequestSchema,
  loginRequestSchema,
  recoveryCodesSchema,
  tokenLoginRequestSchema,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { denyIfExpiring } from "../api/delegation.ts";
import { commitFailed, failed, withCode } from "../api/failure.ts";
import type { ApiReply, ApiRequest, Context } from "../api/route.ts";
import { reply, route } from "../api/route.ts";
import { actorOf } from "../auth/identity.ts";
import { isAdmin } from "../auth/permissions/permissions.ts";
import { userIdentity } from "../auth/verification/revalidation.ts";
import { createOwnToken } from "../logins/access-tokens.api.ts";
import { beginSession } from "../logins/browser-login.api.ts";
import { type UserParams, userFor, userParams } from "../users/users.api.ts";
import type { User } from "../users/users.store.ts";
import { makeKey, makeRecoveryCodes } from "./codes.ts";
import { enrol } from "./factors.ts";
import {
  factorFailed,
  type LoginRequest,
  proveCode,
  provePassword,
  wrongCodeText,
} from "./proof.api.ts";
import { forgetRefusal } from "./refusals.store.ts";
import { removeFactor } from "./second-factor.store.ts";

const base = "/c/second-factor";
/** Read-only mode must not keep users from logging in. */
const withPassword = { method: "POST", access: "open", evenReadOnly: true } as const;
const noStore = { "Cache-Control": "no-store" };

export const secondFactorRoutes = [
  route({
    ...withPassword,
    operation: "sampanCreateAuthenticatorKey",
    path: `${base}/key`,
    audit: null,
    schema: { body: loginRequestSchema, reply: authenticatorKeySchema },
    /** Stores nothing. The client sends the key back with its first code. */
    async handle(context, request) {
      const user = await unenrolledUser(context, request);
      if (!user.ok) return user.error;
      const host = URL.parse(context.originOf(request.headers))?.hostname ?? "registry";
      return {
        status: 200,
        headers: noStore,
        body: await makeKey(context.env, `${user.value.name}@${host}`),
      };
    },
  }),
  route({
    ...withPassword,
    operation: "sampanEnableSecondFactor",
    path: `${base}/enable`,
    audit: "user",
    schema: { body: enrolmentRequestSchema, reply: recoveryCodesSchema },
    handle: enable,
  }),
  route({
    ...withPassword,
    operation: "sampanLoginForAccessToken",
    path: `${base}/token`,
    audit: "user",
    schema: { body: tokenLoginRequestSchema, reply: accessTokenCreatedSchema },
    async handle(context, request) {
      const user = await enrolledUser(context, request);
      if (!user.ok) return user.error;
      const proved = await proveCode(context, request, user.value);
      if (!proved.ok) return proved.error;
      await forgetRefusal(context.store, user.value.id);
      return createOwnToken(context, {
        ...request,
        identity: proved.value,
        body: request.body.token,
      });
    },
  }),
  route({
    ...withPassword,
    operation: "sampanReplaceRecoveryCodes",
    path: `${base}/recovery-codes`,
    audit: "user",
    schema: { body: loginRequestSchema, reply: recoveryCodesSchema },
    async handle(context, request) {
      const user = await enrolledUser(context, request);
      if (!user.ok) return user.error;
      const codes = makeRecoveryCodes(context.env);
      const proved = await proveCode(context, request, user.value, codes);
      return proved.ok
        ? { status: 200, headers: noStore, body: { recovery_codes: codes } }
        : proved.error;
    },
  }),
  route({
    ...withPassword,
    operation: "sampanDisableSecondFactor",
    path: `${base}/disable`,
    audit: "user",
    schema: { body: loginRequestSchema },
    async handle(context, request) {
      const user = await enrolledUser(context, request);
      if (!user.ok) return user.error;
      const proved = await proveCode(context, request, user.value);
      return proved.ok ? remove(context, user.value, user.value.name) : proved.error;
    },
  }),
  route({
    operation: "sampanResetSecondFactor",
    method: "DELETE",
    path: "/api/v2.0/users/:user/second-factor",
    access: "user",
    audit: { resource: "user", state: viaRoute("getUser") },
    schema: { params: userParams },
    handle: reset,
  }),
];

/** Checks the password of a user who can set up a factor. */
async function unenrolledUser(
  context: Context,
  request: LoginRequest,
): Promise<Result<User, ApiReply>> {
  const user = await provePassword(context, request);
  if (!user.ok) return user;
  const { name, external, secondFactor } = user.value;
  if (external !== undefined) {
    return err(
      failed("precondition", `${name} is not a local user; use the login provider's second factor`),
    );
  }
  if (secondFactor !== undefined) {
    return err(
      failed("conflict", `the second factor of ${name} is already set up; disable it first`),
    );
  }
  return user;
}

/** Checks the password of a user who has a factor. */
async function enrolledUser(
  context: Context,
  request: LoginRequest,
): Promise<Result<User, ApiReply>> {
  const user = await provePassword(context, request);
  return user.ok && user.value.secondFactor === undefined ? err(noFactor(user.value)) : user;
}

function noFactor({ name }: User): ApiReply {
  return failed("precondition", `${name} has no second factor`);
}

async function enable(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiEnrolmentRequest>,
): Promise<ApiReply<ApiRecoveryCodes>> {
  const user = await unenrolledUser(context, request);
  if (!user.ok) return user.error;
  const { secret, code, token } = request.body;
  const recoveryCodes = makeRecoveryCodes(context.env);
  const enrolled = await enrol(context, user.value, { secret, code, recoveryCodes });
  if (!enrolled.ok && enrolled.error.code === "code-wrong")
    return withCode("wrong-code", failed("bad-request", wrongCodeText(context.env)));
  if (!enrolled.ok) return factorFailed(context, enrolled.error);
  applyAtOnce(context);

  // The user needs the recovery codes even if the session or the token is refused.
  const body = { recovery_codes: recoveryCodes };
  const identity = userIdentity(user.value, enrolled.value);
  if (token === undefined) {
    const { headers } = await beginSession(context, request, identity);
    return { status: 200, headers: { ...headers, ...noStore }, body };
  }
  await forgetRefusal(context.store, user.value.id);
  const created = await createOwnToken(context, { ...request, identity, body: token });
  const made = created.status === 201 && { token: created.body as ApiAccessTokenCreated };
  return { status: 200, headers: noStore, body: { ...body, ...made } };
}

async function reset(context: Context, request: ApiRequest<UserParams>): Promise<ApiReply> {
  const { identity, params } = request;
  if (identity.type !== "user" || !isAdmin(identity)) {
    return failed("forbidden", "only an administrator can reset a second factor");
  }
  if (identity.id === params.user) {
    return failed(
      "forbidden",
      "cannot reset your own second factor; run: sampan second-factor disable",
    );
  }
  const denied = denyIfExpiring(identity, "reset a second factor");
  if (denied !== null) return denied;
  const user = await userFor(context, request, "user:update");
  if (!user.ok) return user.error;
  if (user.value.secondFactor === undefined) return noFactor(user.value);
  return remove(context, user.value, actorOf(identity));
}

async function remove(context: Context, user: User, actor: string): Promise<ApiReply> {
  const removed = await removeFactor(context, user, actor);
  if (!removed.ok) return commitFailed(removed.error);
  applyAtOnce(context);
  await forgetRefusal(context.store, user.id);
  return reply(200, null);
}

function applyAtOnce({ auth }: Context): void {
  auth.forgetWrong();
  auth.revalidate();
}
