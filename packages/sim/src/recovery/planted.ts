// The faults that `--without` plants between a registry and its stores.

import { type Key, type Reader, type Store, StoreError } from "@sampan/kv/txn";
import type { BlobStore } from "@sampan/registry/blobs";
import { overriding } from "@sampan/registry/blobs/overriding";
import { copyRecord } from "@sampan/registry/meta";
import { isDamageMark, isProcessMark } from "@sampan/registry/recovery/testing";

export const plantedFaults = {
  epochs: "a registry does not notice that the store has lost commits",
  witnesses: "the blob store keeps no evidence of commits for a restarted registry",
  "damage-marks": "a damaged blob is not marked",
  "copy-verdict": "a restored or copied store is not marked as a possible copy",
};

interface Stores {
  readonly store: Store;
  readonly blobs: BlobStore;
}

export function plant(fault: string | null, { store, blobs }: Stores): Stores {
  if (fault === "epochs") return { store: withoutEvidence(store), blobs };
  if (fault === "witnesses") return { store, blobs: withoutWitnesses(blobs) };
  if (fault === "damage-marks") return { store: withoutPuts(store, isDamageMark), blobs };
  if (fault === "copy-verdict") return { store: withoutPuts(store, isVerdict), blobs };
  return { store, blobs };
}

/** The store names no server, cannot look up earlier commits, and seems to have every commit counter. */
function withoutEvidence(store: Store): Store {
  const highest = Buffer.from("999999999");
  const withAllCounters = (reader: Reader): Pick<Reader, "getMany"> => ({
    getMany: async (keys) =>
      keys.some(isProcessMark) ? keys.map(() => highest) : reader.getMany(keys),
  });
  return overriding(store, {
    history: undefined,
    transact: (body) => store.transact((inner) => body(overriding(inner, withAllCounters(inner)))),
    async snapshot(at, options) {
      if (at !== undefined) throw new StoreError("snapshot-too-old", "the snapshot is too old");
      const snapshot = await store.snapshot(at, options);
      return overriding(snapshot, withAllCounters(snapshot));
    },
  });
}

function withoutWitnesses(blobs: BlobStore): BlobStore {
  const sideFiles = overriding(blobs.sideFiles, {
    list: async (folder) => (folder === "epochs" ? [] : blobs.sideFiles.list(folder)),
  });
  return overriding(blobs, { sideFiles });
}

const isVerdict = (key: Key): boolean => Buffer.compare(key, copyRecord.key(null)) === 0;

function withoutPuts(store: Store, isDropped: typeof isDamageMark): Store {
  return overriding(store, {
    transact: (body) =>
      store.transact((inner) => {
        const put: typeof inner.put = (key, value) => {
          if (!isDropped(key, value)) inner.put(key, value);
        };
        return body(overriding(inner, { put }));
      }),
  });
}
