// The records that a pull, a backup or the store check has found damaged, or whose bytes are. The health
// check examines only these, so it needs no scan, and removes those that are sound again.

import { type Env, errorMessage, ok } from "@sampan/env";
import type { Key, Reader, Store } from "@sampan/kv/txn";
import type { BlobLocation } from "../../blobs/blobs.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { suspectsKey } from "../backup/backup-keys.store.ts";

const version = 1;
/** Further damage is noted when it is next found and there is room. */
const suspectsMax = 64;

export interface Suspect {
  /** The record's key in base64url, as in the store check. */
  readonly position: string;
  /** The bytes at this location did not match their digest, which is too costly to test again. */
  readonly wrongAt?: BlobLocation;
  /** The manifest is an index that lacked a child. */
  readonly isIncomplete?: boolean;
}

export const suspectAt = (key: Key): Suspect => ({
  position: Buffer.from(key).toString("base64url"),
});

export async function listSuspects(reader: Reader): Promise<readonly Suspect[]> {
  const decode = (value: Uint8Array) => decodeJson<{ suspects: Suspect[] }>(value, version);
  return readable(await reader.get(suspectsKey()), decode)?.suspects ?? [];
}

/** Never rejects, so that the caller can report the damage itself. Removals apply first. */
export async function changeSuspects(
  { log }: Env,
  store: Store,
  {
    add = [],
    remove = [],
  }: { readonly add?: readonly Suspect[]; readonly remove?: readonly string[] },
): Promise<void> {
  if (add.length + remove.length === 0) return;
  await runTransaction<null, never>(store, async (transaction) => {
    const before = await listSuspects(transaction);
    const all = new Map(before.map((each) => [each.position, each]));
    for (const position of remove) all.delete(position);
    for (const each of add) all.set(each.position, { ...all.get(each.position), ...each });
    const suspects = [...all.values()].slice(0, suspectsMax);
    if (JSON.stringify(suspects) === JSON.stringify(before)) return ok(null);
    if (suspects.length === 0) transaction.delete(suspectsKey());
    else transaction.put(suspectsKey(), encodeJson(version, { suspects }));
    return ok(null);
  }).catch((error: unknown) => {
    log.debug("cannot update the list of damaged content", { error: errorMessage(error) });
  });
}
