// Browser login and logout under /c/, the paths that Harbor's portal uses. Sessions and their CSRF
// protection are in auth/sessions.ts.

import type { Identity } from "../../auth/identity.ts";
import { isAdmin } from "../../auth/permissions/permissions.ts";
import { csrfTokenOf, sessionCookie, sessionIn } from "../../auth/sessions.ts";
import { commitFailed, csrfHeader, failed } from "../../management/failure.ts";
import type { ApiReply, ApiRequest, Context, Route } from "../../management/route.ts";
import { read, reply } from "../../management/route.ts";
import type { ApiUserExistsRequest } from "../../schema/index.ts";
import { loginRequestSchema, userExistsRequestSchema } from "../../schema/index.ts";
import {
  type LoginRequest,
  noPassword,
  proveCode,
  provePassword,
} from "../second-factor/proof.api.ts";
import { findUser, findUserByEmail } from "../users/users.store.ts";

export const browserLoginRoutes: readonly Route[] = [
  {
    operation: "sampanLogin",
    method: "POST",
    path: "/c/login",
    access: "open",
    takesForm: true,
    evenReadOnly: true,
    schema: { body: loginRequestSchema },
    handle: login,
  },
  {
    operation: "sampanLogout",
    method: "GET",
    path: "/c/log_out",
    access: "open",
    schema: {},
    handle: logout,
  },
  {
    operation: "sampanUserExists",
    method: "POST",
    path: "/c/userExists",
    access: "anyone",
    takesForm: true,
    evenReadOnly: true,
    schema: { body: userExistsRequestSchema, reply: { type: "boolean" } },
    handle: userExists,
  },
];

async function login(context: Context, request: LoginRequest): Promise<ApiReply> {
  const user = await provePassword(context, request);
  if (!user.ok) return user.error;
  const proved = await proveCode(context, request, user.value);
  return proved.ok ? beginSession(context, request, proved.value) : proved.error;
}

export async function beginSession(
  context: Context,
  request: ApiRequest,
  identity: Identity,
): Promise<ApiReply> {
  const begun = await context.auth.sessions.begin(identity);
  if (begun.ok) {
    const headers = {
      "Set-Cookie": sessionCookie(begun.value, isSecure(context, request)),
      [csrfHeader]: csrfTokenOf(begun.value),
    };
    return { status: 200, headers, body: null };
  }
  return begun.error.code === "no-password" ? noPassword : commitFailed(begun.error);
}

function isSecure(context: Context, { headers }: ApiRequest): boolean {
  return context.originOf(headers).startsWith("https:");
}

async function logout(context: Context, request: ApiRequest): Promise<ApiReply> {
  const secret = sessionIn(request.headers.cookie);
  const ended = secret === null ? null : await context.auth.sessions.end(secret);
  if (ended?.ok === false) return commitFailed(ended.error);
  const headers = { "Set-Cookie": sessionCookie(null, isSecure(context, request)) };
  return { status: 200, headers, body: null };
}

/** Lets the registration form check whether a name or an email address is taken. */
async function userExists(
  context: Context,
  { identity, body }: ApiRequest<unknown, unknown, ApiUserExistsRequest>,
): Promise<ApiReply> {
  const { self_registration: isOpen } = await context.auth.configuration();
  if (!isOpen && !isAdmin(identity)) {
    return failed(
      "precondition",
      "only administrators can check whether a user exists while self_registration is off",
    );
  }
  const find = body.target === "email" ? findUserByEmail : findUser;
  const user = await read(context, (reader) => find(reader, body.value));
  return reply(200, user !== null);
}
