// The index of damage: one row for each record that is unreadable, or whose bytes a reader has found
// damaged. Repair and the health check read it instead of all content. A row may outlive the damage, as
// after a push or a deletion, until the health check removes it.

import { type Env, errorMessage, ok } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  empty,
  json,
  readable,
  runTransaction,
  single,
  table,
  withSnapshot,
} from "../../base/index.ts";

const changedTogetherMax = 500;

export interface Suspect {
  /** The record's key in base64url, as in the store check. */
  readonly position: string;
  /** The modification time of the bytes that were read and found wrong. It is only compared for equality. */
  readonly modifiedMs?: number | undefined;
  /** From release 0.4.0, which set no mark: the bytes at this location did not match their digest. */
  readonly wrongAt?: string;
  /** The manifest is an index that lacked a child. */
  readonly isIncomplete?: boolean;
}

export const suspectAt = (key: Key): Suspect => ({
  position: Buffer.from(key).toString("base64url"),
});

/** A row's ID is its position. The empty one has the list of all rows that release 0.4.0 writes. */
export const suspectRows = table<
  string,
  Partial<Suspect> & { readonly suspects?: readonly Suspect[] }
>({
  prefix: ["backup", 50],
  key: {
    encode: (position) => Buffer.from(position, "base64url").toString("latin1"),
    decode: (key) => Buffer.from(key.rest(), "latin1").toString("base64url"),
  },
  value: json(),
  name: "a row of the index of damage",
  repair: (_, position) => (position === "" ? null : { position }),
});

/** There are rows. A request reads this instead of scanning. */
export const hasSuspects = table({
  prefix: ["backup", 60],
  key: single,
  value: empty,
  name: "the flag of the index of damage",
  repair: "delete",
});

/** An unreadable row still names its record. */
function decodeRow(key: Key, value: Uint8Array): Suspect {
  return { ...readable(value, suspectRows.decode), position: suspectRows.idOf(key) };
}

export interface SuspectsPage {
  readonly after: string | null;
  readonly limit: number;
}

export async function listSuspects(reader: Reader, page: SuspectsPage): Promise<Suspect[]> {
  const rows = await reader.scan(suspectRows.range(null, page.after ?? ""), { limit: page.limit });
  return rows.map(({ key, value }) => decodeRow(key, value));
}

export async function findSuspect(reader: Reader, position: string): Promise<Suspect | null> {
  const key = suspectRows.key(position);
  const value = await reader.get(key);
  return value && decodeRow(key, value);
}

/** Keeps the other fields of an existing row, and writes nothing if there is no change. */
export async function putSuspect(transaction: Transaction, suspect: Suspect): Promise<void> {
  const before = await findSuspect(transaction, suspect.position);
  if (!(await hasSuspects.has(transaction, null))) hasSuspects.put(transaction, null, true);
  const after = { ...before, ...suspect };
  if (JSON.stringify(after) === JSON.stringify(before)) return;
  suspectRows.put(transaction, suspect.position, after);
}

/** Never rejects, so that the caller can report the damage itself. */
export async function addSuspects(
  { log }: Env,
  store: Store,
  suspects: readonly Suspect[],
): Promise<void> {
  for (let start = 0; start < suspects.length; start += changedTogetherMax) {
    const some = suspects.slice(start, start + changedTogetherMax);
    await runTransaction<null, never>(store, async (transaction) => {
      await Promise.all(some.map((each) => putSuspect(transaction, each)));
      return ok(null);
    }).catch((error: unknown) => {
      log.debug("cannot update the index of damaged content", { error: errorMessage(error) });
    });
  }
}

/** Turns the list of release 0.4.0 into rows, and corrects the flag. A lost race is left to the next call. */
export async function tidySuspects(store: Store): Promise<void> {
  const [[list = null, flag = null], [row]] = await withSnapshot(store, (reader) =>
    Promise.all([
      reader.getMany([suspectRows.key(""), hasSuspects.key(null)]),
      listSuspects(reader, { after: null, limit: 1 }),
    ]),
  );
  if (list === null && (row === undefined) === (flag === null)) return;
  await runTransaction<null, never>(store, async (transaction) => {
    const listed = (await suspectRows.readable.get(transaction, ""))?.suspects ?? [];
    await Promise.all(listed.map((each) => putSuspect(transaction, each)));
    suspectRows.delete(transaction, "");
    const rows = await listSuspects(transaction, { after: null, limit: 1 });
    if (rows.length === 0) hasSuspects.delete(transaction, null);
    else hasSuspects.put(transaction, null, true);
    return ok(null);
  });
}
