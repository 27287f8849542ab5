// The routes of OIDC sign-in, at the paths that Harbor uses, and the test of a provider's URL.

import { failed } from "../../management/failure.ts";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  type Route,
  reply,
} from "../../management/route.ts";
import { type ApiOidcPing, oidcOnboardSchema, oidcPingSchema } from "../../schema/index.ts";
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
