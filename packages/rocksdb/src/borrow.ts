// Reads a snapshot that another thread has shared. native/sharing.h explains why that is safe.

import { Database } from "./database.ts";
import type { CreateError } from "./error.ts";
import { type DatabaseHandle, loadNative } from "./native.ts";
import { createRocksError } from "./options.ts";
import { Snapshot } from "./snapshot.ts";

/** The reads of a database. They fail with `closed` once its owner has closed it. */
export type BorrowedDatabase = Pick<
  Database,
  "families" | "first" | "get" | "getMany" | "iterate" | "oldestRead" | "readVisible" | "snapshot"
>;

export interface BorrowedSnapshot {
  readonly database: BorrowedDatabase;
  /** The caller must release it. It stays readable when the owner releases its own. */
  readonly snapshot: Snapshot;
}

interface Borrowed {
  readonly database: Database;
  readonly handle: DatabaseHandle;
  readonly createError: CreateError;
}

/** A thread usually borrows from one database again and again, and so reuses its buffers. */
let latest: Borrowed | null = null;

/**
 * Exchanges a token of `Snapshot.share` for a snapshot of this thread.
 *
 * @throws `closed` if the token is unknown, its snapshot is released, or its database is closed.
 */
export async function borrowSnapshot(
  token: number,
  createError: CreateError = createRocksError,
): Promise<BorrowedSnapshot> {
  const owner = await loadNative();
  const native = owner.borrower;
  const from = ({ database, handle }: Borrowed): BorrowedSnapshot | null => {
    const snapshot = native.borrowSnapshot(handle, token);
    return snapshot && { database, snapshot: new Snapshot(database, native, snapshot) };
  };
  const again = latest?.createError === createError ? from(latest) : null;
  if (again !== null) return again;
  const opened = native.borrowDatabase(token, createError);
  if (opened !== null) {
    const [handle, ...names] = opened;
    const ids = owner.familyIds(handle);
    const families = names.map((name, index) => ({ name, id: ids[index] ?? 0 }));
    const database = new Database({ native, handle, families, createError });
    latest = { database, handle, createError };
    const first = from(latest);
    if (first !== null) return first;
  }
  throw createError("closed", `no open snapshot is shared with the token ${token}`);
}
