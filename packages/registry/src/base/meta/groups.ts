// Reads several named groups of keys with one batch request.

import { assert } from "@sampan/env";
import type { Key, Reader } from "@sampan/kv/txn";

export type Values = (Uint8Array | null)[];

export async function getGroups<Name extends string>(
  reader: Reader,
  groups: Readonly<Record<Name, readonly Key[]>>,
): Promise<Record<Name, Values>> {
  const names = Object.keys(groups) as Name[];
  const keys: Key[] = [];
  for (const name of names) for (const key of groups[name]) keys.push(key);
  const values = await reader.getMany(keys);
  const found: Partial<Record<Name, Values>> = {};
  let offset = 0;
  for (const name of names) {
    const end = offset + groups[name].length;
    found[name] = values.slice(offset, end);
    offset = end;
  }
  assert(offset === values.length, "a read answers as many values as keys");
  return found as Record<Name, Values>;
}
