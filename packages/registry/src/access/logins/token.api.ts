// The token service that the registry's authentication challenge points to. GET follows
// distribution's token specification (docker, podman, skopeo). POST is its OAuth2 form, which
// containerd tries first.

import type { XStatic } from "typebox/schema";
import { type ApiToken, isoTime, parseScopes, tokenSchema } from "../../base/index.ts";
import { authFailed, foreignError, unauthorized } from "../api/failure.ts";
import { type ApiReply, type ApiRequest, type Context, route } from "../api/route.ts";
import type { Identity, IssuedToken } from "../auth/auth.ts";

const path = "/service/token";

const oneOrMore = {
  anyOf: [{ type: "string" }, { type: "array", items: { type: "string" } }],
} as const;

const tokenQuery = {
  type: "object",
  properties: { service: { type: "string" }, account: { type: "string" }, scope: oneOrMore },
} as const;

/** The body is application/x-www-form-urlencoded. */
const tokenForm = {
  type: "object",
  required: ["grant_type"],
  properties: {
    grant_type: { type: "string" },
    service: { type: "string" },
    client_id: { type: "string" },
    scope: oneOrMore,
    username: { type: "string" },
    password: { type: "string" },
  },
} as const;

export const tokenRoutes = [
  route({
    operation: "sampanGetToken",
    method: "GET",
    path,
    access: "anyone",
    schema: { query: tokenQuery, reply: tokenSchema },
    startsPush: ({ query }) => asksToPush(query.scope),
    handle: async (context, request) =>
      issue(context, request, request.identity, textsOf(request.query.scope)),
  }),
  route({
    operation: "sampanPostToken",
    method: "POST",
    path,
    access: "open",
    audit: null,
    takesForm: true,
    evenReadOnly: true,
    schema: { body: tokenForm, reply: tokenSchema },
    startsPush: ({ body }) => asksToPush(body.scope),
    handle: postToken,
  }),
];

function textsOf(value: string | string[] | undefined): string[] {
  if (value === undefined) return [];
  return typeof value === "string" ? [value] : value;
}

function asksToPush(scopes: string | string[] | undefined): boolean {
  return parseScopes(textsOf(scopes)).some(
    (scope) => scope.type === "repository" && scope.actions.includes("push"),
  );
}

async function postToken(
  context: Context,
  request: ApiRequest<unknown, unknown, XStatic<typeof tokenForm>>,
): Promise<ApiReply<ApiToken>> {
  const { grant_type: grant, username = "", password = "", scope } = request.body;
  if (grant !== "password") {
    // RFC 6749, section 5.2. This service issues no refresh tokens, so no client can have one.
    return foreignError(400, {
      error: "unsupported_grant_type",
      error_description: "grant_type must be password",
    });
  }
  const basic = Buffer.from(`${username}:${password}`).toString("base64");
  const identified = await context.auth.identify({
    authorization: `Basic ${basic}`,
    clientAddress: request.clientAddress,
    noteUser: request.noteUser,
  });
  if (!identified.ok) return authFailed(identified.error);
  return issue(context, request, identified.value, textsOf(scope));
}

async function issue(
  context: Context,
  { headers }: Pick<ApiRequest, "headers">,
  identity: Identity,
  scopes: readonly string[],
): Promise<ApiReply<ApiToken>> {
  if (identity.type === "token")
    return unauthorized("a registry token cannot be used to request another token");
  // On /v2/, oras-py has the user agent of its HTTP library, which other clients share.
  const client = /^oras-py\b/.test(headers["user-agent"] ?? "") ? "oras-py" : undefined;
  const issued = await context.auth.issueToken(identity, parseScopes(scopes), client);
  if (!issued.ok) return authFailed(issued.error);
  return {
    status: 200,
    headers: { "Cache-Control": "no-store" },
    body: apiToken(issued.value, scopes),
  };
}

function apiToken(issued: IssuedToken, scopes: readonly string[]): ApiToken {
  return {
    token: issued.token,
    access_token: issued.token,
    expires_in: issued.expiresInS,
    issued_at: isoTime(issued.issuedMs),
    ...(scopes.length === 0 ? {} : { scope: scopes.join(" ") }),
  };
}
