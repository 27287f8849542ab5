// The first start writes the format version, the user `admin` and the project `library` in one
// transaction. Every start reads the version and rejects a newer one.

import type { Result } from "@sampan/env";
import { assert, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { addUser, adminId, adminName, findUser } from "../../access/index.ts";
import {
  type CommitFailure,
  checkFormat,
  createOutbox,
  type FormatFailure,
  formatRecord,
  newestFormat,
  type ProjectName,
  runTransaction,
} from "../../base/index.ts";
import { type TrashSettings, trashSettings } from "../../content/index.ts";
import { addProject } from "../../projects/index.ts";
import { skipMigrations } from "../migrations/list.store.ts";

const libraryName = "library" as ProjectName;

/**
 * Initializes the registry in an empty store; `nowMs` is wall clock time. Returns false if it
 * already existed or another process initialized it first.
 */
export function install(
  store: Store,
  options: {
    readonly adminPasswordHash: string;
    readonly nowMs: number;
    /** Without it, the recycle bin is off. */
    readonly trash?: TrashSettings | undefined;
  },
): Promise<Result<boolean, FormatFailure | CommitFailure>> {
  return runTransaction(store, async (transaction, attempt) => {
    const value = await transaction.get(formatRecord.key(null));
    if (value !== null) {
      const checked = checkFormat(value);
      if (!checked.ok || !attempt.mayBeDone) return checked.ok ? ok(false) : checked;
      // The salted hash shows whether the undetermined commit was ours or another process's.
      const admin = await findUser(transaction, adminName);
      return ok(admin?.passwordHash === options.adminPasswordHash);
    }
    const by = { actor: adminName, nowMs: options.nowMs };
    const outbox = createOutbox(transaction, { actor: adminName, occurredMs: options.nowMs });
    transaction.put(formatRecord.key(null), Uint8Array.of(newestFormat));
    skipMigrations(transaction);
    const person = { name: adminName, email: "", realName: "", comment: "", admin: true };
    const passwordHash = options.adminPasswordHash;
    const { id } = await addUser(transaction, { ...person, passwordHash, ...by });
    assert(id === adminId, "the first user is the administrator");
    const library = { name: libraryName, public: true, metadata: {}, ownerId: adminId, ...by };
    await addProject(transaction, outbox, library);
    trashSettings.put(transaction, null, options.trash ?? { retentionMs: 0 });
    return ok(true);
  });
}
