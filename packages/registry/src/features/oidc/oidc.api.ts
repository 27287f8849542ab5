// The routes of OIDC sign-in, at the paths that Harbor uses, the test of a provider's URL, and the
// move of accounts to a new URL.

import { actorOf } from "../../auth/identity.ts";
import { denyIfExpiring } from "../../management/delegation.ts";
import { commitFailed, failed } from "../../management/failure.ts";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  type Route,
  read,
  reply,
} from "../../management/route.ts";
import {
  type ApiOidcIssuer,
  type ApiOidcMove,
  type ApiOidcPing,
  arrayOf,
  oidcIssuerSchema,
  oidcMoveResultSchema,
  oidcMoveSchema,
  oidcOnboardSchema,
  oidcPingSchema,
} from "../../schema/index.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import { countAccountsByIssuer, moveAccounts } from "./account-moves.ts";
import { issuerName } from "./issuer-url.core.ts";
import type { OidcDeps, OnboardRequest, StartRequest } from "./sign-in.api.ts";

const handlers = () => import("./sign-in.api.ts");

export const oidcRoutes: readonly Route<OidcDeps>[] = [
  {
    operation: "pingOIDC",
    method: "POST",
    path: "/api/v2.0/system/oidc/ping",
    access: { system: "configuration:update" },
    evenReadOnly: true,
    schema: { body: oidcPingSchema },
    handle: ping,
  },
  {
    operation: "sampanListOidcIssuers",
    method: "GET",
    path: "/api/v2.0/system/oidc/issuers",
    access: { system: "configuration:read" },
    schema: { reply: arrayOf(oidcIssuerSchema) },
    handle: listIssuers,
  },
  {
    operation: "sampanMoveOidcAccounts",
    method: "POST",
    path: "/api/v2.0/system/oidc/move-accounts",
    access: { system: "configuration:update" },
    evenReadOnly: true,
    schema: { body: oidcMoveSchema, reply: oidcMoveResultSchema },
    handle: move,
  },
  {
    operation: "sampanOidcLogin",
    method: "GET",
    path: "/c/oidc/login",
    access: "open",
    schema: { query: { type: "object", properties: { redirect_url: { type: "string" } } } },
    handle: async (context, request: StartRequest, deps) =>
      (await handlers()).start(context, request, deps),
  },
  {
    operation: "sampanOidcCallback",
    method: "GET",
    path: "/c/oidc/callback",
    access: "open",
    schema: {},
    handle: async (context, request, deps) => (await handlers()).callback(context, request, deps),
  },
  {
    operation: "sampanOidcOnboard",
    method: "POST",
    path: "/c/oidc/onboard",
    access: "open",
    evenReadOnly: true,
    schema: { body: oidcOnboardSchema },
    handle: async (context, request: OnboardRequest, deps) =>
      (await handlers()).onboard(context, request, deps),
  },
  {
    operation: "sampanOidcLogout",
    method: "GET",
    path: "/c/oidc/logout",
    access: "open",
    schema: {},
    handle: async (context, request, deps) => (await handlers()).logout(context, request, deps),
  },
];

async function ping(
  _context: Context,
  { body }: ApiRequest<unknown, unknown, ApiOidcPing>,
  { provider }: OidcDeps,
): Promise<ApiReply> {
  const url = body.url?.trim() ?? "";
  if (url === "") return failed("bad-request", "url is missing; give the provider's issuer URL");
  const reason = await (await provider()).ping(url, body.verify_cert ?? true);
  if (reason === null) return reply(200, null);
  return failed("bad-request", `cannot use the OIDC provider: ${reason}`);
}

async function currentIssuer(context: Context): Promise<string> {
  return issuerName((await read(context, readConfiguration)).oidc_endpoint);
}

async function listIssuers(context: Context): Promise<ApiReply> {
  const current = await currentIssuer(context);
  const counts = [...(await countAccountsByIssuer(context.store))];
  const issuers = counts.map(
    ([url, accounts]): ApiOidcIssuer => ({ url, accounts, current: url === current }),
  );
  return reply(200, issuers);
}

async function move(
  context: Context,
  { identity, body }: ApiRequest<unknown, unknown, ApiOidcMove>,
): Promise<ApiReply> {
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
