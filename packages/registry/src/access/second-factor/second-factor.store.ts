// Removes a user's second factor, and logs the changes of one.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import { type CommitFailure, createOutbox, type Outbox, runTransaction } from "../../base/index.ts";
import { deleteSavedLogins } from "../logins/access-tokens.store.ts";
import { findUserById, putUser, type User } from "../users/users.store.ts";

/** Removes the factor that `known` has. Does nothing if it is gone or has been replaced. */
export function removeFactor(
  { env, store }: { readonly env: Env; readonly store: Store },
  known: User,
  actor: string,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const found = await findUserById(transaction, known.id);
    if (found === null) return ok(null);
    const { secondFactor, ...user } = found;
    if (secondFactor === undefined || secondFactor.id !== known.secondFactor?.id) return ok(null);
    putUser(transaction, user);
    const outbox = addFactorEvent(env, transaction, {
      user,
      actor,
      details: "second factor removed",
    });
    // Users who remove their own factor have just proved it, so their machines stay logged in.
    if (actor !== user.name) await deleteSavedLogins(transaction, outbox, user);
    return ok(null);
  });
}

/** Returns the outbox, for further events of the transaction. */
export function addFactorEvent(
  env: Env,
  transaction: Transaction,
  change: { readonly user: User; readonly details: string; readonly actor?: string },
): Outbox {
  const { name } = change.user;
  const { details, actor = name } = change;
  const outbox = createOutbox(transaction, { actor, occurredMs: env.clock.now() });
  outbox.add({
    type: "managed",
    resource: "user",
    operation: "update",
    name,
    project: null,
    details,
  });
  return outbox;
}
