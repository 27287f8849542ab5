// Deletes a user with its memberships and tokens. What the user created remains. Memberships are
// removed first, in pages, because they may not fit in one transaction. A crash in between leaves
// the user with fewer of them.

import { err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import { type CommitFailure, createOutbox, runTransaction } from "../../base/index.ts";
import { accessTokenKeys } from "../logins/access-tokens.store.ts";
import { listMemberships } from "../members/members.store.ts";
import { membershipKeys } from "../members/tables.store.ts";
import { findUserById, leavesAdministrator, userKeys } from "./users.store.ts";

/** Memberships removed per transaction. Each costs two keys. */
const togetherMax = 1_000;

export interface UserDeletion {
  readonly id: number;
  readonly actor: string;
  /** The ID of the user who deletes; absent for a robot. */
  readonly actorId?: number;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

type Failure = { readonly code: "user-unknown" | "last-administrator" };

export async function deleteUser(
  store: Store,
  deletion: UserDeletion,
): Promise<Result<null, Failure | CommitFailure>> {
  for (;;) {
    const removed = await runTransaction<"more" | "gone", Failure>(
      store,
      async (transaction, attempt) => {
        const part = await removePart(transaction, deletion);
        if (part === "last-administrator") return err({ code: part });
        if (part !== null) return ok(part);
        return attempt.mayBeDone ? ok("gone") : err({ code: "user-unknown" });
      },
    );
    if (!removed.ok) return removed;
    if (removed.value === "gone") return ok(null);
  }
}

/** Returns null if the user does not exist. */
async function removePart(
  transaction: Transaction,
  { id, actor, actorId, nowMs }: UserDeletion,
): Promise<"more" | "gone" | "last-administrator" | null> {
  const user = await findUserById(transaction, id);
  if (user === null) return null;
  if (!(await leavesAdministrator(transaction, user, actorId))) return "last-administrator";
  const memberships = await listMemberships(transaction, id, togetherMax);
  for (const { project } of memberships) {
    for (const key of membershipKeys({ project, kind: "user", id })) transaction.delete(key);
  }
  if (memberships.length === togetherMax) return "more";
  // Creating a membership or a token locks the user, so none can be added concurrently.
  const own = [...userKeys(user), ...(await accessTokenKeys(transaction, id))];
  for (const key of own) transaction.delete(key);
  const { name } = user;
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", resource: "user", operation: "delete", name, project: null });
  return "gone";
}
