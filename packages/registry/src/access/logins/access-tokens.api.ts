// Personal access tokens, at /api/v2.0/users/current/tokens. Administrators list and revoke those
// of other users at /api/v2.0/users/{id}/tokens. Harbor has no equivalent.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import {
  type ApiAccessToken,
  type ApiAccessTokenCreated,
  type ApiAccessTokenRequest,
  accessTokenCreatedSchema,
  accessTokenRequestSchema,
  accessTokenSchema,
  arrayOf,
  type CommitFailure,
  isoTime,
  type Limit,
  parseProjectName,
  pathParams,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { denyIfExpiring } from "../api/delegation.ts";
import { commitFailed, failed } from "../api/failure.ts";
import { type PageQuery, pagedReply, pageOf, pageQuery } from "../api/paging.ts";
import type { ApiReply, ApiRequest, Audit, Context, ListReply } from "../api/route.ts";
import { read, reply, route } from "../api/route.ts";
import { actorOf, passwordRefOf } from "../auth/identity.ts";
import { makeAccessToken } from "../auth/tokens/access-token-login.ts";
import { userFor, userParams } from "../users/users.api.ts";
import {
  type AccessToken,
  type AccessTokenFailure,
  accessTokensMax,
  createAccessToken,
  deleteAccessToken,
  listAccessTokens,
} from "./access-tokens.store.ts";

const own = "/api/v2.0/users/current/tokens";
const others = "/api/v2.0/users/:user/tokens";

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { page: pageQuery.page, page_size: pageQuery.page_size },
} as const;

const token = { type: "integer", minimum: 1 } as const;
const ownParams = pathParams({ token });
type TokenParams = XStatic<typeof ownParams>;
const othersParams = pathParams({ ...userParams.properties, token });

const audit: Audit = { resource: "access-token", state: viaRoute("sampanListOwnAccessTokens") };

export const accessTokenRoutes = [
  route({
    operation: "sampanCreateAccessToken",
    method: "POST",
    path: own,
    access: "user",
    audit,
    schema: { body: accessTokenRequestSchema, reply: accessTokenCreatedSchema },
    handle: createOwnToken,
  }),
  route({
    operation: "sampanListOwnAccessTokens",
    method: "GET",
    path: own,
    access: "user",
    schema: { query: listQuery, reply: arrayOf(accessTokenSchema) },
    async handle(context, request) {
      const { identity } = request;
      return identity.type === "user" ? listOf(context, request, identity.id) : noUser;
    },
  }),
  route({
    operation: "sampanDeleteOwnAccessToken",
    method: "DELETE",
    path: `${own}/:token`,
    access: "user",
    audit,
    schema: { params: ownParams },
    async handle(context, request) {
      const { identity } = request;
      return identity.type === "user" ? removeOf(context, request, identity.id) : noUser;
    },
  }),
  route({
    operation: "sampanListAccessTokens",
    method: "GET",
    path: others,
    access: "user",
    schema: { params: userParams, query: listQuery, reply: arrayOf(accessTokenSchema) },
    async handle(context, request) {
      const user = await userFor(context, request, "user:read");
      return user.ok ? listOf(context, request, user.value.id) : user.error;
    },
  }),
  route({
    operation: "sampanDeleteAccessToken",
    method: "DELETE",
    path: `${others}/:token`,
    access: "user",
    audit: { resource: "access-token", state: viaRoute("sampanListAccessTokens") },
    schema: { params: othersParams },
    async handle(context, request) {
      const user = await userFor(context, request, "user:update");
      return user.ok ? removeOf(context, request, user.value.id) : user.error;
    },
  }),
];

const daysDefault = 90;
const dayMs = 24 * 60 * 60_000;

export async function createOwnToken(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiAccessTokenRequest>,
): Promise<ApiReply<ApiAccessTokenCreated>> {
  const { identity, body } = request;
  if (identity.type !== "user") return noUser;
  // Otherwise a leaked token could create another that outlives its expiry and revocation.
  if (identity.credentialRef?.type === "access-token") {
    return failed(
      "forbidden",
      "an access token cannot create access tokens; log in with your password",
    );
  }
  const denied = denyIfExpiring(identity, "create an access token");
  if (denied !== null) return denied;
  const limit = limitOf(body);
  if (!limit.ok) return failed("bad-request", limit.error);
  const { expires_in_days: days = daysDefault } = body;
  const nowMs = context.env.clock.now();
  const made = makeAccessToken(context.env);
  const creation = {
    userId: identity.id,
    name: body.name,
    description: body.description ?? "",
    limit: limit.value,
    secretHash: made.hash,
    expiresMs: days === null ? null : nowMs + days * dayMs,
    actor: identity.name,
    nowMs,
  };
  const created = await createAccessToken(context.store, creation, passwordRefOf(identity));
  if (!created.ok) return tokenFailed(created.error);
  return {
    status: 201,
    headers: { Location: `${own}/${created.value.id}`, "Cache-Control": "no-store" },
    body: { ...apiToken(created.value), secret: made.show(created.value) },
  };
}

/** Returns null if the token gets all of its user's permissions. */
function limitOf({
  read_only: readOnly,
  projects,
}: ApiAccessTokenRequest): Result<Limit | null, string> {
  if (readOnly !== true && (projects ?? null) === null) return ok(null);
  const names = (projects ?? []).map(parseProjectName);
  const known = names.filter((name) => name !== null);
  if (known.length < names.length) return err("projects contains an invalid project name");
  if ((projects ?? null) === null) return ok({ readOnly: true, projects: null });
  return ok({ readOnly: readOnly === true, projects: known, coversInternal: true });
}

async function listOf(
  context: Context,
  { url, query }: ApiRequest<unknown, PageQuery>,
  userId: number,
): Promise<ListReply<ApiAccessToken>> {
  const tokens = await read(context, (reader) => listAccessTokens(reader, userId));
  const body = pageOf(tokens, query).map(apiToken);
  return pagedReply(url, query, { total: tokens.length, body });
}

function apiToken(one: AccessToken): ApiAccessToken {
  const { id, name, description, limit } = one;
  return {
    id,
    name,
    description,
    read_only: limit?.readOnly ?? false,
    projects: limit?.projects === null || limit === null ? null : [...limit.projects],
    created_at: isoTime(one.createdMs),
    expires_at: one.expiresMs === null ? null : isoTime(one.expiresMs),
    last_used_at: one.usedMs === null ? null : isoTime(one.usedMs),
  };
}

async function removeOf(
  context: Context,
  { params, identity }: ApiRequest<TokenParams>,
  userId: number,
): Promise<ApiReply> {
  const by = { actor: actorOf(identity), nowMs: context.env.clock.now() };
  const removed = await deleteAccessToken(context.store, { userId, id: params.token, ...by });
  return removed.ok ? reply(200, null) : tokenFailed(removed.error);
}

const noUser = failed("precondition", "this operation requires a user account, not a robot");

function tokenFailed(failure: AccessTokenFailure | CommitFailure): ApiReply {
  switch (failure.code) {
    case "login-ended":
      return failed("conflict", "the account was changed during the login; log in again");
    case "token-exists":
      return failed("conflict", "an active access token with this name already exists");
    case "tokens-too-many":
      return failed(
        "precondition",
        `a user can have at most ${accessTokensMax} access tokens; delete one first`,
      );
    case "token-unknown":
    case "user-unknown":
      return failed("not-found", "access token not found");
    default:
      return commitFailed(failure);
  }
}
