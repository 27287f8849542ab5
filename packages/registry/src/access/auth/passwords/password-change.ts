// Lets a user change their own password through the API by giving the old one.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { CommitFailure } from "../../../base/index.ts";
import { setPasswordHash } from "../../users/password.store.ts";
import type { LoginFailure, PasswordLogin } from "./password-login.ts";
import { busyRetryAfterS } from "./password-login.ts";
import type { Passwords } from "./passwords.ts";
import { newPasswordWeakness } from "./passwords.ts";

export interface PasswordChange {
  readonly user: string;
  readonly oldPassword: string;
  readonly newPassword: string;
  /** The client's address, or null if it is unknown. */
  readonly clientAddress: string | null;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type PasswordChangeFailure =
  | Extract<LoginFailure, { readonly code: "wrong" | "too-many" }>
  | { readonly code: "password-weak"; readonly message: string }
  | { readonly code: "user-unknown" }
  | CommitFailure;

export async function changePassword(
  deps: { readonly store: Store; readonly passwords: Passwords; readonly login: PasswordLogin },
  change: PasswordChange,
): Promise<Result<null, PasswordChangeFailure>> {
  const { user, oldPassword, newPassword, clientAddress, nowMs } = change;
  const message = newPasswordWeakness(newPassword);
  if (message !== null) return err({ code: "password-weak", message });
  // A wrong old password is throttled like a login, so an open session cannot be used to guess
  // passwords.
  const login = await deps.login.login({ name: user, password: oldPassword, clientAddress });
  if (!login.ok) {
    const { error } = login;
    return err(
      error.code === "wrong" || error.code === "too-many" ? error : { code: "user-unknown" },
    );
  }
  if (newPassword === oldPassword) {
    return err({ code: "password-weak", message: "the new password must differ from the old one" });
  }
  const hash = await deps.passwords.hash(newPassword);
  if (!hash.ok) return err({ code: "too-many", retryAfterS: busyRetryAfterS });
  if (login.value.type !== "user") return err({ code: "user-unknown" });
  const { id } = login.value;
  const set = { name: user, id, passwordHash: hash.value, actor: user, nowMs };
  const changed = await setPasswordHash(deps.store, set);
  if (!changed.ok) return changed;
  deps.login.forget(user);
  return ok(null);
}
