// Sets a local user's password, and ends the logins that stood for the old one.

import { err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type CommitFailure, createOutbox, runTransaction } from "../../base/index.ts";
import { deleteSavedLogins } from "../logins/access-tokens.store.ts";
import { changeEvent, findUser, isExternal, putUser, type User } from "./users.store.ts";

export interface PasswordSetting {
  readonly name: string;
  /** If given, the change fails unless the user with that name still has this id. */
  readonly id?: number;
  readonly passwordHash: string;
  /** Also enables the user if it is disabled. */
  readonly enable?: boolean;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export function setPasswordHash(
  store: Store,
  what: PasswordSetting,
): Promise<Result<User, { readonly code: "user-unknown" } | CommitFailure>> {
  return runTransaction(store, async (transaction) => {
    const user = await findUser(transaction, what.name);
    // An external user never gets a password, which would outlast their removal at the provider.
    const isThere = user !== null && (what.id ?? user.id) === user.id && !isExternal(user);
    if (!isThere) return err({ code: "user-unknown" as const });
    const { nowMs } = what;
    const disabled = user.disabled && what.enable !== true;
    const changed = { ...user, passwordHash: what.passwordHash, disabled, updatedMs: nowMs };
    putUser(transaction, changed);
    const outbox = createOutbox(transaction, { actor: what.actor, occurredMs: nowMs });
    outbox.add({ type: "user.password-changed", user: user.name });
    if (disabled !== user.disabled) outbox.add(changeEvent(user, changed));
    await deleteSavedLogins(transaction, outbox, user);
    return ok(changed);
  });
}
