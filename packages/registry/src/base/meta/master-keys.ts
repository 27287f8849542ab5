// The master keys of this process. They encrypt the stored keys, and are never stored themselves.

import { hkdfSync } from "node:crypto";
import type { Store } from "@sampan/kv/txn";
import { fingerprintOf, keyBytes } from "./box.ts";

export interface MasterKey {
  readonly id: string;
  readonly bytes: Uint8Array;
}

export interface MasterKeys {
  /** Returns the keys that are configured now. A rotation moves to the first. */
  list(): Promise<readonly MasterKey[]>;
  /** Also finds a key that was removed since the start, so that a wrong edit causes no outage. */
  find(id: string): Promise<MasterKey | null>;
}

/** `read` returns the lines of the key file, which must be random. */
export function createMasterKeys(read: () => Promise<readonly string[]>): MasterKeys {
  const seen = new Map<string, MasterKey>();
  async function list(): Promise<MasterKey[]> {
    const keys = (await read()).map(deriveKey);
    for (const key of keys) seen.set(key.id, key);
    return keys;
  }
  return {
    list,
    find: async (id) => seen.get(id) ?? (await list()).find((key) => key.id === id) ?? null,
  };
}

function deriveKey(line: string): MasterKey {
  const bytes = Buffer.from(hkdfSync("sha256", line, "", "sampan master key", keyBytes));
  return { id: fingerprintOf(bytes), bytes };
}

const none: MasterKeys = { list: async () => [], find: async () => null };

/** The store that a registry gives to its parts carries the keys that open it. */
export function masterKeysOf(
  store: Store & { readonly masterKeys?: MasterKeys | undefined },
): MasterKeys {
  return store.masterKeys ?? none;
}
