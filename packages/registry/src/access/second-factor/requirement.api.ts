// Checks a change of the setting `second_factor_required`.

import { denyIfExpiring } from "../api/delegation.ts";
import { failed } from "../api/failure.ts";
import type { ApiReply, Context } from "../api/route.ts";
import { type Identity, passwordRefOf } from "../auth/identity.ts";

/** Returns the reply that refuses the new value, or null. */
export function denyRequirement(
  context: Context,
  identity: Identity,
  required: string,
): ApiReply | null {
  const denied = denyIfExpiring(identity, "change second_factor_required");
  if (denied !== null || required === "none") return denied;
  if (context.auth.mode === "none") {
    return failed("bad-request", "cannot require a second factor while authentication is off");
  }
  // Otherwise `sampan apply` would stop halfway, and a job with this password would never run again.
  const ref = identity.type === "user" && !identity.external ? passwordRefOf(identity) : null;
  if (ref !== null && ref.factorId === undefined) {
    return failed(
      "forbidden",
      "cannot set second_factor_required: it would end this login, which has only a password; " +
        "first set up your own second factor (sampan second-factor enable), or use an access token",
    );
  }
  return null;
}
