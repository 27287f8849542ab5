// Applies the setting `anonymous_access` to the management API, before any route's own authorization.

import type { Identity } from "../auth/auth.ts";
import { isAnonymous } from "../auth/identity.ts";
import { unauthorized } from "./failure.ts";
import type { ApiReply, Context } from "./route.ts";

/** A visitor needs these, and the `open` routes, to log in or to use `self_registration`. */
const loginOperations: ReadonlySet<string> = new Set([
  "getSystemInfo",
  "sampanGetToken",
  "sampanUserExists",
  "createUser",
]);

/** Returns a 401 reply if the caller has no login and the operation now needs one. */
export async function denyAnonymous(
  { auth }: Context,
  operation: string,
  identity: Identity,
): Promise<ApiReply | null> {
  if (!isAnonymous(identity) || loginOperations.has(operation)) return null;
  if ((await auth.configuration()).anonymous_access) return null;
  return unauthorized("authentication required; anonymous access is off");
}
