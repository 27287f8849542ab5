// The CLI secret, which an OIDC user gives docker in place of a password. As in Harbor, its owner can
// read it again, so it is stored encrypted as well as hashed.

import type { Result } from "@sampan/env";
import {
  type ApiCliSecretRequest,
  type CommitFailure,
  cliSecretRequestSchema,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { denyIfExpiring } from "../api/delegation.ts";
import { authFailed, commitFailed, failed } from "../api/failure.ts";
import type { ApiReply, ApiRequest, Context } from "../api/route.ts";
import { reply, route } from "../api/route.ts";
import { actorOf, type Identity } from "../auth/auth.ts";
import { isAdmin } from "../auth/permissions/permissions.ts";
import { makeRobotSecret, robotSecretWeakness } from "../auth/robots/robot-secrets.ts";
import { openSecret, sealSecret } from "../keys/sealed-secrets.ts";
import { type CliSecretSetting, cliSecretAddress, saveCliSecret } from "./external-users.store.ts";
import { type UserParams, userFor, userParams } from "./users.api.ts";
import type { ExternalUser, User } from "./users.store.ts";

export const cliSecretRoutes = [
  route({
    operation: "setCliSecret",
    method: "PUT",
    path: "/api/v2.0/users/:user/cli_secret",
    access: "user",
    audit: { resource: "user", state: viaRoute("getUser") },
    schema: { params: userParams, body: cliSecretRequestSchema },
    handle: setCliSecret,
  }),
];

const notOidc = failed(
  "precondition",
  "only OIDC users have a CLI secret; create an access token instead",
);

async function setCliSecret(
  context: Context,
  request: ApiRequest<UserParams, unknown, ApiCliSecretRequest>,
): Promise<ApiReply> {
  const { identity, params, body } = request;
  if ((await context.auth.configuration()).auth_mode !== "oidc_auth") return notOidc;
  const isOwn = identity.type === "user" && identity.id === params.user;
  if (!isOwn && !isAdmin(identity)) {
    return failed("forbidden", "only an administrator can set the CLI secret of another user");
  }
  // Otherwise a leaked token could be exchanged for a secret that outlives its revocation.
  if (isOwn && identity.credentialRef?.type === "access-token") {
    return failed("forbidden", "an access token cannot set its user's CLI secret; use the portal");
  }
  const denied = denyIfExpiring(identity, "set a CLI secret");
  if (denied !== null) return denied;
  const user = await userFor(context, request, "user:update");
  if (!user.ok) return user.error;
  if (user.value.external?.provider !== "oidc") return notOidc;
  const { secret = "" } = body;
  const weakness = robotSecretWeakness(secret);
  if (weakness !== null) return failed("bad-request", weakness);
  const hash = await context.auth.hashPassword(secret);
  if (!hash.ok) return authFailed(hash.error);
  const setting = { id: params.user, actor: actorOf(identity), onlyIfMissing: false };
  const saved = await save(context, { secret, hash: hash.value }, setting);
  if (saved.ok) {
    context.auth.forgetWrong();
    return reply(200, null);
  }
  if (saved.error.code !== "user-unknown") return commitFailed(saved.error);
  return failed("not-found", `user ${params.user} not found`);
}

/**
 * Returns the user's CLI secret, and generates one the first time. Returns null unless the caller is
 * that user in a browser session: a token must not reveal a credential that outlasts it.
 */
export async function ownCliSecret(
  context: Context,
  identity: Identity,
  user: User,
): Promise<string | null> {
  if (identity.type !== "user" || identity.id !== user.id) return null;
  if (user.external?.provider !== "oidc") return null;
  if (identity.credentialRef?.type !== "password") return null;
  let { cliSecret } = user.external;
  if (cliSecret === undefined) {
    const setting = { id: user.id, actor: user.name, onlyIfMissing: true };
    const saved = await save(context, makeRobotSecret(context.env), setting);
    cliSecret = saved.ok ? saved.value.external.cliSecret : undefined;
  }
  if (cliSecret === undefined) return null;
  const { sealed } = cliSecret;
  return openSecret(context.store, { sealed, address: cliSecretAddress(user.id) });
}

async function save(
  { env, store }: Context,
  { secret, hash }: { readonly secret: string; readonly hash: string },
  setting: Omit<CliSecretSetting, "cliSecret" | "nowMs">,
): Promise<Result<ExternalUser, { readonly code: "user-unknown" } | CommitFailure>> {
  const sealed = await sealSecret(env, store, { secret, address: cliSecretAddress(setting.id) });
  if (!sealed.ok) return sealed;
  const cliSecret = { hash, sealed: sealed.value };
  return saveCliSecret(store, { ...setting, cliSecret, nowMs: env.clock.now() });
}
