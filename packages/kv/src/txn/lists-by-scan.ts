// Implements a snapshot's list operations with ordinary scans, for stores without calls for them.

import { countByScan } from "./count-by-scan.ts";
import type { ListedView } from "./open-snapshot.ts";
import type { StoredView } from "./open-transaction.ts";
import { keyName } from "./write-buffer.ts";

export function withLists(view: StoredView): ListedView {
  return {
    get readTs() {
      return view.readTs;
    },
    get: (key) => view.get(key),
    getMany: (keys) => view.getMany(keys),
    scan: (range, options) => view.scan(range, options),
    async scanLatin1(range, options) {
      const entries = await view.scan(range, options);
      return {
        keys: entries.map(({ key }) => keyName(key)),
        values: entries.map(({ value }) => keyName(value)),
      };
    },
    async scanJoined(range, { limit, skip, drop, separator }) {
      const entries = await view.scan(range, { limit, keysOnly: true });
      const parts = entries.map(({ key }) => {
        return keyName(key.subarray(skip, Math.max(key.length - drop, skip)));
      });
      return { text: parts.join(separator), count: parts.length };
    },
    async count(range, options) {
      const walk = { ...options, markEvery: 0, endsWithPage: false };
      const { total, keys } = await countByScan((part, page) => view.scan(part, page), range, walk);
      return { total, keys };
    },
  };
}
