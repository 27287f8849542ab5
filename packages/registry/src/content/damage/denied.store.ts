// A sample of the content that the blob store refuses to read. Such content gets no mark of damage,
// because a repair would delete bytes that are probably intact.

import { ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { json, runTransaction, single, table } from "../../base/index.ts";

/** One lifecycle rule can archive millions of objects. The store check lists them all. */
const sampleMax = 16;

export const deniedSample = table({
  prefix: ["storage", 2],
  key: single,
  value: json<{ readonly positions: readonly string[] }>(),
  name: "the list of content that the blob store refuses to read",
  ifDamaged: "absent",
  repair: "delete",
});

export async function listDenied(reader: Reader): Promise<readonly string[]> {
  return (await deniedSample.get(reader, null))?.positions ?? [];
}

export function noteDenied(store: Store, position: string): Promise<void> {
  return changeDenied(store, (listed) => [...new Set([...listed, position])].slice(0, sampleMax));
}

export function dismissDenied(store: Store, positions: readonly string[]): Promise<void> {
  return changeDenied(store, (listed) => listed.filter((each) => !positions.includes(each)));
}

/** A change that loses a race is left to the next reader or health check. */
async function changeDenied(
  store: Store,
  change: (listed: readonly string[]) => string[],
): Promise<void> {
  await runTransaction<null, never>(store, async (transaction) => {
    const listed = await listDenied(transaction);
    const positions = change(listed);
    if (positions.length === listed.length) return ok(null);
    if (positions.length === 0) deniedSample.delete(transaction, null);
    else deniedSample.put(transaction, null, { positions });
    return ok(null);
  });
}
