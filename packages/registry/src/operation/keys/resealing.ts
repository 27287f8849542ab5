// Moves all stored secrets to the active sealing key. It searches the records, so a feature registers
// nothing: it stores a sealed secret in a JSON record, in a property whose name starts with `sealed`.
// Every API test ends with a check that no secret is stored elsewhere (testing/misplaced.ts).

import { type Env, IoError, ok } from "@sampan/env";
import type { Entry, Store } from "@sampan/kv/txn";
import {
  type Ring,
  reseal,
  type Secret,
  sealedMarks,
  sealWith,
  sessionRecords,
  unwrapRing,
  userRecords,
} from "../../access/index.ts";
import {
  decodeVersionedJson,
  encodeJson,
  featureBytes,
  lastNumbers,
  masterKeysOf,
  oneSnapshot,
  readable,
  runTransaction,
  scanPages,
  under,
  withSnapshot,
} from "../../base/index.ts";
import { hideStoredAddresses } from "../../delivery/index.ts";
import { remoteRegistries } from "../../remote/index.ts";

/** These have many records and no secrets. A new feature is searched unless it is added here. */
const skippedFeatures: readonly number[] = [
  featureBytes.advisories,
  featureBytes.journal,
  featureBytes.lists,
  featureBytes.pieceHashes,
  featureBytes.scanning,
  featureBytes.tagHistory,
  featureBytes.tagVersions,
];

export const searchedPrefixes: readonly string[] = [
  // The settings share the prefix of the sequences.
  lastNumbers.prefix,
  userRecords.prefix,
  sessionRecords.prefix,
  remoteRegistries.prefix,
  ...Object.values(featureBytes)
    .filter((byte) => !skippedFeatures.includes(byte))
    .map((byte) => `SV${String.fromCharCode(byte)}`),
];

/** Other properties may hold a user's text, which must stay as it is even if it looks sealed. */
const sealedProperty = /^(?:sealed\w*|secret|authHeader|logoutHint)$/;
const pageRows = 200;

export function hasSealedSecret(value: Uint8Array): boolean {
  const buffer = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  return sealedMarks.some((mark) => buffer.includes(mark));
}

/** Returns the record with each of its sealed secrets replaced. */
export function mapSecrets(value: Uint8Array, replace: (sealed: string) => string): Uint8Array {
  if (!hasSealedSecret(value)) return value;
  const record = readable(value, (each) => decodeVersionedJson(each, Number.MAX_SAFE_INTEGER));
  if (record === null) return value;
  const text = JSON.stringify(record.fields, (name: string, field: unknown) =>
    typeof field === "string" && sealedProperty.test(name) ? replace(field) : field,
  );
  return encodeJson(record.version, JSON.parse(text));
}

/**
 * Returns the number of records that needed a change. The search reads one snapshot, so 0 proves that
 * none did at that moment, even if records move, as they do into and out of the recycle bin.
 */
export async function resealAll(
  env: Env,
  store: Store,
  ring: Ring,
  signal: AbortSignal,
): Promise<number> {
  const [active, ...replaced] = await unwrapRing(masterKeysOf(store), ring);
  if (active === undefined) return 0;
  const seal = (secret: Secret): string => sealWith(env, active, secret);
  const rewrite = (entry: Entry): Uint8Array => {
    const value = ring.masterId === null ? entry.value : hideStoredAddresses(entry, seal);
    return mapSecrets(value, (sealed) => reseal(env, active, replaced, sealed));
  };

  async function update({ key }: Entry): Promise<void> {
    const updated = await runTransaction<null, never>(store, async (transaction) => {
      const value = await transaction.get(key);
      if (value !== null) transaction.put(key, rewrite({ key, value }));
      return ok(null);
    });
    if (!updated.ok) throw new IoError("unavailable", "cannot reseal a record: the store is busy");
  }

  return withSnapshot(store, async (snapshot) => {
    let found = 0;
    for (const prefix of searchedPrefixes) {
      for await (const page of scanPages(oneSnapshot(snapshot), under(prefix), {
        limit: pageRows,
      })) {
        signal.throwIfAborted();
        const stale = page.filter((entry) => Buffer.compare(rewrite(entry), entry.value) !== 0);
        for (const entry of stale) await update(entry);
        found += stale.length;
      }
    }
    return found;
  });
}
