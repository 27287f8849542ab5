// Browser login and logout under /c/, the paths that Harbor's portal uses. Sessions and their CSRF
// protection are in access/auth/sessions.ts.

import { loginRequestSchema, userExistsRequestSchema } from "../../base/index.ts";
import { commitFailed, csrfHeader, failed } from "../api/failure.ts";
import type { ApiReply, ApiRequest, Context } from "../api/route.ts";
import { read, reply, route } from "../api/route.ts";
import type { Identity } from "../auth/identity.ts";
import { isAdmin } from "../auth/permissions/permissions.ts";
import { csrfTokenOf, sessionCookie, sessionIn } from "../auth/sessions.ts";
import { noPassword, proveCode, provePassword } from "../second-factor/proof.api.ts";
import { findUser, findUserByEmail } from "../users/users.store.ts";

export const browserLoginRoutes = [
  route({
    operation: "sampanLogin",
    method: "POST",
    path: "/c/login",
    access: "open",
    audit: "user",
    takesForm: true,
    evenReadOnly: true,
    schema: { body: loginRequestSchema },
    async handle(context, request) {
      const user = await provePassword(context, request);
      if (!user.ok) return user.error;
      const proved = await proveCode(context, request, user.value);
      return proved.ok ? beginSession(context, request, proved.value) : proved.error;
    },
  }),
  route({
    operation: "sampanLogout",
    method: "GET",
    path: "/c/log_out",
    access: "open",
    audit: "user",
    schema: {},
    async handle(context, request) {
      const secret = sessionIn(request.headers.cookie);
      const ended = secret === null ? null : await context.auth.sessions.end(secret);
      if (ended?.ok === false) return commitFailed(ended.error);
      const headers = { "Set-Cookie": sessionCookie(null, isSecure(context, request)) };
      return { status: 200, headers, body: null };
    },
  }),
  route({
    operation: "sampanUserExists",
    method: "POST",
    path: "/c/userExists",
    access: "anyone",
    audit: null,
    takesForm: true,
    evenReadOnly: true,
    schema: { body: userExistsRequestSchema, reply: { type: "boolean" } },
    /** Lets the registration form check whether a name or an email address is taken. */
    async handle(context, { identity, body }) {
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
    },
  }),
];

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
