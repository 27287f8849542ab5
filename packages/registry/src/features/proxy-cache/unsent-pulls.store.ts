// The pulls that proxy caches have not yet reported to their upstream. The processes share these
// records, so any that starts sends what another has left.
//
//   proxyCache 2  repository:text digest:ASCII    JSON of the pull

import { ok } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Key, Store } from "@sampan/kv/txn";
import type { PullReportStore, UnsentPull } from "@sampan/oci/remote";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot, withSnapshot } from "../../meta/snapshot.ts";

export interface UnsentPulls extends PullReportStore {
  /** Takes over stored pulls: a later `save` deletes those that it lacks. */
  adopt(pulls: readonly UnsentPull[]): void;
  /** Resolves when every `save` so far has ended. */
  flush(): Promise<void>;
}

const version = 1;
const prefix = featurePrefix("proxyCache", 2);
const page = 500;
/** Further records are left for the next start. */
const loadedMax = 50_000;

const idOf = ({ repository, digest }: UnsentPull): string => textSegment(repository) + digest;
const keyOf = (pull: UnsentPull): Key => bytes(prefix + idOf(pull));

interface Change {
  readonly pull: UnsentPull;
  readonly isSent: boolean;
}

export function createUnsentPulls(store: Store): UnsentPulls {
  const writes = new Mutex();
  /** What this process has adopted or saved. */
  const own = new Map<string, UnsentPull>();

  async function save(pulls: readonly UnsentPull[]): Promise<void> {
    const unsent = new Set(pulls.map(idOf));
    const added = pulls.filter((pull) => own.get(idOf(pull))?.pulledMs !== pull.pulledMs);
    const sent = [...own.values()].filter((pull) => !unsent.has(idOf(pull)));
    const changes = [
      ...added.map((pull) => ({ pull, isSent: false })),
      ...sent.map((pull) => ({ pull, isSent: true })),
    ];
    for (let start = 0; start < changes.length; start += page) {
      const part = changes.slice(start, start + page);
      await write(store, part);
      for (const { pull, isSent } of part) {
        if (isSent) own.delete(idOf(pull));
        else own.set(idOf(pull), pull);
      }
    }
  }

  return {
    adopt(pulls) {
      void writes.run(async () => {
        for (const pull of pulls) own.set(idOf(pull), pull);
      });
    },
    save: (pulls) => writes.run(() => save(pulls)),
    flush: () => writes.run(async () => {}),
  };
}

export function readUnsentPulls(store: Store): Promise<UnsentPull[]> {
  return withSnapshot(store, async (reader) => {
    const pulls: UnsentPull[] = [];
    for await (const entries of scanPages(oneSnapshot(reader), under(prefix), { limit: page })) {
      pulls.push(...entries.map(({ value }) => decodeJson<UnsentPull>(value, version)));
      if (pulls.length >= loadedMax) break;
    }
    return pulls;
  });
}

/** Leaves a later pull that another process has saved. */
async function write(store: Store, changes: readonly Change[]): Promise<void> {
  const written = await runTransaction<null, never>(store, async (transaction) => {
    const stored = await transaction.getMany(changes.map(({ pull }) => keyOf(pull)));
    for (const [index, { pull, isSent }] of changes.entries()) {
      const value = stored[index] ?? null;
      if (value !== null && decodeJson<UnsentPull>(value, version).pulledMs > pull.pulledMs)
        continue;
      if (isSent) transaction.delete(keyOf(pull));
      else transaction.put(keyOf(pull), encodeJson(version, pull));
    }
    return ok(null);
  });
  if (!written.ok) throw new Error(`the commit was ${written.error.code}`);
}
