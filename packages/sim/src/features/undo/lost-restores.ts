// A planted fault: the quota refuses a restore, yet its job goes on to delete the newer images.

import type { Key, Store, Transaction } from "@sampan/kv/txn";

const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
const isTag = (key: Key) => textOf(key).startsWith("St");

/** Rolls back a tag's transaction if it exceeds the quota, but reports it as committed. */
export function loseRestoresOverQuota(store: Store): Store {
  // Before each deletion, the job reads one of the tags that it has restored.
  const lostTags = new Map<string, Uint8Array>();
  const refused = new Error("refused");
  return {
    snapshot: (at) => store.snapshot(at),
    outlive: () => store.outlive(),
    close: () => store.close(),
    async transact<T>(body: (transaction: Transaction) => Promise<T>) {
      let value: T | undefined;
      const run = async (transaction: Transaction): Promise<T> => {
        const tags = new Map<string, Uint8Array>();
        let isOver = false;
        value = await body({
          get startTs() {
            return transaction.startTs;
          },
          get: async (key) => lostTags.get(textOf(key)) ?? transaction.get(key),
          getMany: (keys) => transaction.getMany(keys),
          scan: (range, options) => transaction.scan(range, options),
          delete: (key) => transaction.delete(key),
          lock: (keys, options) => transaction.lock(keys, options),
          put(key, bytes) {
            if (isTag(key)) tags.set(textOf(key), bytes);
            const [, hard, used] = /"hardBytes":(\d+),"usedBytes":(\d+)/.exec(textOf(bytes)) ?? [];
            isOver ||= Number(used) > Number(hard);
            transaction.put(key, bytes);
          },
        });
        if (!isOver || tags.size === 0) return value;
        for (const [key, bytes] of tags) lostTags.set(key, bytes);
        throw refused;
      };
      try {
        return await store.transact(run);
      } catch (error) {
        if (error !== refused) throw error;
        return { type: "committed", value: value as T, commitTs: null };
      }
    },
  };
}
