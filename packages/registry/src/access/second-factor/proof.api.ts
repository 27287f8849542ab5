// Checks the password and the code in a request's body, for the routes under /c/.

import { type Env, err, ok, type Result } from "@sampan/env";
import { type ApiLoginRequest, isoTime, secretFingerprint } from "../../base/index.ts";
import { authFailed, commitFailed, failed, unauthorized, withCode } from "../api/failure.ts";
import { type ApiReply, type ApiRequest, type Context, read } from "../api/route.ts";
import { secondFactorMissing, tooMany, wrongPassword } from "../auth/failure.ts";
import type { Identity } from "../auth/identity.ts";
import { userIdentity } from "../auth/verification/revalidation.ts";
import { findUserById, type User } from "../users/users.store.ts";
import { type FactorFailure, spendCode } from "./factors.ts";
import { readRequirement } from "./requirement.store.ts";
import { missingStep } from "./second-factor.core.ts";

export type LoginRequest = ApiRequest<unknown, unknown, ApiLoginRequest>;

/** Returns the user whose password the request has. That alone must give no access. */
export async function provePassword(
  context: Context,
  request: LoginRequest,
): Promise<Result<User, ApiReply>> {
  const { principal, password } = request.body;
  const authorization = `Basic ${Buffer.from(`${principal}:${password}`).toString("base64")}`;
  const { clientAddress, noteUser } = request;
  const checked = await context.auth.checkPassword({ authorization, clientAddress, noteUser });
  if (!checked.ok) return err(authFailed(checked.error));
  if (checked.value === null) return err(noPassword);
  const { userId, stamp } = checked.value;
  const user = await read(context, (reader) => findUserById(reader, userId));
  // The check may have come from a cache.
  const holds = user !== null && !user.disabled && secretFingerprint(user.passwordHash) === stamp;
  return holds ? ok(user) : err(authFailed(wrongPassword));
}

export const noPassword: ApiReply = unauthorized(
  "this login requires a user's password, not a token, a CLI secret or a robot secret",
);

/** Completes a login after `provePassword`. Uses up the request's code if the user has a second factor. */
export async function proveCode(
  context: Context,
  { body, clientAddress }: LoginRequest,
  user: User,
  newRecoveryCodes?: readonly string[],
): Promise<Result<Identity, ApiReply>> {
  const step = missingStep(user, await read(context, readRequirement));
  if (step === null) return ok(userIdentity(user));
  if (step === "enrol" || !body.code)
    return err(authFailed(secondFactorMissing({ user: user.name, step })));
  const spent = await spendCode(context, user, body.code, newRecoveryCodes);
  if (spent.ok) return ok(userIdentity(user, user.secondFactor?.id));
  const { code } = spent.error;
  if (code === "code-wrong" || code === "locked") {
    const reason = code === "locked" ? "throttled" : "wrong-code";
    context.auth.failedLogins.record({ name: user.name, clientAddress, reason });
  }
  return err(factorFailed(context, spent.error));
}

/** The time lets a user see that a wrong clock is the cause. */
export function wrongCodeText({ clock }: Env): string {
  return `the code is wrong or was already used; the registry's clock shows ${isoTime(clock.now())}`;
}

export function factorFailed({ env }: Context, failure: FactorFailure): ApiReply {
  switch (failure.code) {
    case "code-wrong":
      return withCode("wrong-code", unauthorized(wrongCodeText(env)));
    case "key-unreadable":
      return withCode(
        "login-refused",
        unauthorized(
          "the code cannot be checked, because its key cannot be decrypted; use a recovery code",
        ),
      );
    case "locked":
      return authFailed(tooMany(Math.ceil(failure.waitMs / 1000)));
    case "account-changed":
      return failed("conflict", "the account was changed during the login; try again");
    default:
      return commitFailed(failure);
  }
}
