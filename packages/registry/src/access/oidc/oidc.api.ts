// The routes of OIDC sign-in, at the paths that Harbor uses, the test of a provider's URL, and the
// move of accounts to a new URL.

import {
  type ApiOidcIssuer,
  type ApiOidcMove,
  type ApiOidcMoveResult,
  arrayOf,
  issuerName,
  oidcIssuerSchema,
  oidcMoveResultSchema,
  oidcMoveSchema,
  oidcOnboardSchema,
  oidcPingSchema,
  readConfiguration,
} from "../../base/index.ts";
import { denyIfExpiring } from "../api/delegation.ts";
import { commitFailed, failed } from "../api/failure.ts";
import type { ApiReply, ApiRequest, Context } from "../api/route.ts";
import { read, reply, route } from "../api/route.ts";
import { actorOf } from "../auth/identity.ts";
import { countAccountsByIssuer, moveAccounts } from "./account-moves.ts";
import type { OidcDeps } from "./sign-in.api.ts";

const handlers = () => import("./sign-in.api.ts");

export const oidcRoutes = [
  route({
    operation: "pingOIDC",
    method: "POST",
    path: "/api/v2.0/system/oidc/ping",
    access: { system: "configuration:update" },
    audit: null,
    evenReadOnly: true,
    schema: { body: oidcPingSchema },
    async handle(_context, { body }, { provider }: OidcDeps) {
      const url = body.url?.trim() ?? "";
      if (url === "")
        return failed("bad-request", "url is missing; give the provider's issuer URL");
      const reason = await (await provider()).ping(url, body.verify_cert ?? true);
      if (reason === null) return reply(200, null);
      return failed("bad-request", `cannot use the OIDC provider: ${reason}`);
    },
  }),
  route({
    operation: "sampanListOidcIssuers",
    method: "GET",
    path: "/api/v2.0/system/oidc/issuers",
    access: { system: "configuration:read" },
    schema: { reply: arrayOf(oidcIssuerSchema) },
    async handle(context) {
      const current = await currentIssuer(context);
      const counts = [...(await countAccountsByIssuer(context.store))];
      const issuers = counts.map(
        ([url, accounts]): ApiOidcIssuer => ({ url, accounts, current: url === current }),
      );
      return reply(200, issuers);
    },
  }),
  route({
    operation: "sampanMoveOidcAccounts",
    method: "POST",
    path: "/api/v2.0/system/oidc/move-accounts",
    access: { system: "configuration:update" },
    audit: "user",
    evenReadOnly: true,
    schema: { body: oidcMoveSchema, reply: oidcMoveResultSchema },
    handle: move,
  }),
  route({
    operation: "sampanOidcLogin",
    method: "GET",
    path: "/c/oidc/login",
    access: "open",
    audit: "user",
    schema: { query: { type: "object", properties: { redirect_url: { type: "string" } } } },
    handle: async (context, request, deps: OidcDeps) =>
      (await handlers()).start(context, request, deps),
  }),
  route({
    operation: "sampanOidcCallback",
    method: "GET",
    path: "/c/oidc/callback",
    access: "open",
    audit: "user",
    schema: {},
    handle: async (context, request, deps: OidcDeps) =>
      (await handlers()).callback(context, request, deps),
  }),
  route({
    operation: "sampanOidcOnboard",
    method: "POST",
    path: "/c/oidc/onboard",
    access: "open",
    audit: "user",
    evenReadOnly: true,
    schema: { body: oidcOnboardSchema },
    handle: async (context, request, deps: OidcDeps) =>
      (await handlers()).onboard(context, request, deps),
  }),
  route({
    operation: "sampanOidcLogout",
    method: "GET",
    path: "/c/oidc/logout",
    access: "open",
    audit: "user",
    schema: {},
    handle: async (context, request, deps: OidcDeps) =>
      (await handlers()).logout(context, request, deps),
  }),
];

async function currentIssuer(context: Context): Promise<string> {
  return issuerName((await read(context, readConfiguration)).oidc_endpoint);
}

async function move(
  context: Context,
  { identity, body }: ApiRequest<unknown, unknown, ApiOidcMove>,
): Promise<ApiReply<ApiOidcMoveResult>> {
  const denied = denyIfExpiring(identity, "move OIDC accounts");
  if (denied !== null) return denied;
  const from = issuerName(body.from.trim());
  const to = await currentIssuer(context);
  if (to === "" || to === from) {
    return failed(
      "precondition",
      "cannot move the accounts: first set oidc_endpoint to the new URL",
    );
  }
  const wanted = {
    from,
    to,
    isDryRun: body.dry_run === true,
    isGroupsOnly: body.groups_only === true,
    actor: actorOf(identity),
  };
  const result = await moveAccounts(context.env, context.store, wanted);
  context.auth.forgetWrong();
  if (!result.ok) return commitFailed(result.error);
  const { moved, skipped, groups = 0 } = result.value;
  if (moved + skipped + groups > 0) return reply(200, result.value);
  return failed(
    "not-found",
    `no ${wanted.isGroupsOnly ? "group" : "account"} belongs to the issuer ${JSON.stringify(from)}; ` +
      "to list the issuers, run: sampan oidc issuers",
  );
}
