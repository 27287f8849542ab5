// Reads at one timestamp. A view holds no connection.

import { withLists } from "../txn/lists-by-scan.ts";
import { type ListedView, timestampUnknown } from "../txn/open-snapshot.ts";
import type { StoredView } from "../txn/open-transaction.ts";
import type { Entry, Key, Range, ScanOptions, Timestamp } from "../txn/txn.ts";
import { keyName } from "../txn/write-buffer.ts";
import { type Answer, type Reads, type ShortRead, shortScanMax } from "./reads.ts";
import type { Timestamps } from "./timestamps.ts";

export interface ViewDeps {
  readonly reads: Reads;
  readonly timestamps: Pick<Timestamps, "now">;
}

/** A transaction remembers this many values of up to this size. It reads others again. */
const rememberedKeysMax = 256;
const rememberedValueBytesMax = 4096;

/** Without a timestamp, the first read to finish chooses one. */
export function snapshotView(deps: ViewDeps, readTs: Timestamp | null): ListedView {
  const view = new View(deps, readTs);
  const { get, getMany, scan, scanLatin1, scanJoined } = withLists(view);
  return {
    get readTs() {
      return view.readTs;
    },
    get,
    getMany,
    scan,
    scanLatin1,
    scanJoined,
    count: async (range, options) => deps.reads.count(await view.chooseTs(), range, options),
  };
}

/** The steps of a transaction often read the same keys, so its view remembers their values. */
export function transactionView(deps: ViewDeps, readTs: Timestamp): StoredView {
  const view = new View(deps, readTs);
  const remembered = new Map<string, Uint8Array | null>();

  async function getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    const names = keys.map(keyName);
    const known = names.map((name) => remembered.get(name));
    const others = await view.getMany(keys.filter((_, index) => known[index] === undefined));
    let next = 0;
    return names.map((name, index) => {
      const before = known[index];
      if (before !== undefined) return before;
      const value = others[next++] ?? null;
      const isSmall = (value?.length ?? 0) <= rememberedValueBytesMax;
      if (isSmall && remembered.size < rememberedKeysMax) remembered.set(name, value);
      return value;
    });
  }

  return {
    readTs,
    get: async (key) => (await getMany([key]))[0] ?? null,
    getMany,
    scan: (range, options) => view.scan(range, options),
  };
}

class View implements StoredView {
  readonly #deps: ViewDeps;
  #readTs: Timestamp | null;

  constructor(deps: ViewDeps, readTs: Timestamp | null) {
    this.#deps = deps;
    this.#readTs = readTs;
  }

  get readTs(): Timestamp {
    if (this.#readTs === null) throw timestampUnknown();
    return this.#readTs;
  }

  async chooseTs(): Promise<Timestamp> {
    await this.getMany([]);
    return this.readTs;
  }

  async get(key: Key): Promise<Uint8Array | null> {
    return (await this.#read({ keys: [key] })).values[0] ?? null;
  }

  async getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    if (keys.length === 0 && this.#readTs !== null) return [];
    return (await this.#read({ keys })).values;
  }

  /** Most scans find little, whatever their limit, so each begins in a shared message. */
  async scan(range: Range, options: ScanOptions): Promise<Entry[]> {
    if (options.mayBeSlow) return this.#deps.reads.scan(await this.chooseTs(), range, options);
    const limit = Math.min(options.limit, shortScanMax);
    const { entries } = await this.#read({ range, options: { ...options, limit } });
    const last = entries[limit - 1];
    if (last === undefined || limit === options.limit) return entries;
    const rest = options.reverse
      ? { start: range.start, end: last.key }
      : { start: Buffer.concat([last.key, Uint8Array.of(0)]), end: range.end };
    const more = { ...options, limit: options.limit - limit };
    return entries.concat(await this.#deps.reads.scan(this.readTs, rest, more));
  }

  async #read(read: ShortRead): Promise<Answer> {
    const { reads, timestamps } = this.#deps;
    const answer = await reads.short(read, this.#readTs);
    const offered = answer.readTs ?? (await timestamps.now());
    this.#readTs ??= offered;
    // Concurrent first reads may have travelled in different messages.
    return answer.readTs === this.#readTs ? answer : reads.short(read, this.#readTs);
  }
}
