// The index of damage: one row for each record that is unreadable, or whose bytes a reader has found
// damaged. Repair and the health check read it instead of all content. A row may outlive the damage, as
// after a push or a deletion, until the health check removes it.
//
//   backup 50 ‖ the record's key   what was found
//   backup 50                      a list of such rows, which release 0.4.0 writes
//   backup 60                      (empty) there are rows; a request reads this instead of scanning

import { type Env, errorMessage, ok } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import { keyAfter, under } from "../../meta/keys.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { hasSuspectsKey, suspectsKey } from "../backup/backup-keys.store.ts";

const version = 1;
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

const rowKey = (position: string): Key =>
  Buffer.concat([suspectsKey(), Buffer.from(position, "base64url")]);

function decodeRow(key: Key, value: Uint8Array): Suspect {
  const fields = readable(value, (bytes) => decodeJson<Suspect>(bytes, version));
  return { ...fields, ...suspectAt(key.subarray(suspectsKey().length)) };
}

export interface SuspectsPage {
  readonly after: string | null;
  readonly limit: number;
}

export async function listSuspects(reader: Reader, page: SuspectsPage): Promise<Suspect[]> {
  const { end } = under(Buffer.from(suspectsKey()).toString("latin1"));
  const start = keyAfter(rowKey(page.after ?? ""));
  const rows = await reader.scan({ start, end }, { limit: page.limit });
  return rows.map(({ key, value }) => decodeRow(key, value));
}

export async function findSuspect(reader: Reader, position: string): Promise<Suspect | null> {
  const key = rowKey(position);
  const value = await reader.get(key);
  return value && decodeRow(key, value);
}

/** Keeps the other fields of an existing row, and writes nothing if there is no change. */
export async function putSuspect(transaction: Transaction, suspect: Suspect): Promise<void> {
  const before = await findSuspect(transaction, suspect.position);
  if ((await transaction.get(hasSuspectsKey())) === null)
    transaction.put(hasSuspectsKey(), new Uint8Array());
  const after = { ...before, ...suspect };
  if (JSON.stringify(after) === JSON.stringify(before)) return;
  transaction.put(rowKey(suspect.position), encodeJson(version, after));
}

export function deleteSuspect(transaction: Transaction, position: string): void {
  transaction.delete(rowKey(position));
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
      reader.getMany([suspectsKey(), hasSuspectsKey()]),
      listSuspects(reader, { after: null, limit: 1 }),
    ]),
  );
  if (list === null && (row === undefined) === (flag === null)) return;
  await runTransaction<null, never>(store, async (transaction) => {
    const decode = (value: Uint8Array) => decodeJson<{ suspects: Suspect[] }>(value, version);
    const listed = readable(await transaction.get(suspectsKey()), decode)?.suspects ?? [];
    await Promise.all(listed.map((each) => putSuspect(transaction, each)));
    transaction.delete(suspectsKey());
    const rows = await listSuspects(transaction, { after: null, limit: 1 });
    if (rows.length === 0) transaction.delete(hasSuspectsKey());
    else transaction.put(hasSuspectsKey(), new Uint8Array());
    return ok(null);
  });
}
