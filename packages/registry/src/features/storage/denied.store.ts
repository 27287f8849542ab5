// A sample of the content that the blob store refuses to read. Such content gets no mark of damage,
// because a repair would delete bytes that are probably intact.
//
//   storage 2   the positions of its records

import { ok } from "@sampan/env";
import type { Key, Reader, Store } from "@sampan/kv/txn";
import { bytes, featurePrefix } from "../../meta/keys.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";

const version = 1;
/** One lifecycle rule can archive millions of objects. The store check lists them all. */
const sampleMax = 16;

const deniedKey = (): Key => bytes(featurePrefix("storage", 2));

export async function listDenied(reader: Reader): Promise<readonly string[]> {
  const decode = (value: Uint8Array) => decodeJson<{ positions: string[] }>(value, version);
  return readable(await reader.get(deniedKey()), decode)?.positions ?? [];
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
    if (positions.length === 0) transaction.delete(deniedKey());
    else transaction.put(deniedKey(), encodeJson(version, { positions }));
    return ok(null);
  });
}
