// The pulls that proxy caches have not yet reported to their upstream. The processes share these
// records, so any that starts sends what another has left.

import { ok } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import type { PullReportStore, UnsentPull } from "@sampan/oci/remote";
import {
  fields,
  json,
  runTransaction,
  scanRows,
  table,
  text,
  withSnapshot,
} from "../../base/index.ts";

export interface UnsentPulls extends PullReportStore {
  /** Takes over stored pulls: a later `save` deletes those that it lacks. */
  adopt(pulls: readonly UnsentPull[]): void;
  /** Resolves when every `save` so far has ended. */
  flush(): Promise<void>;
}

const page = 500;
/** Further records are left for the next start. */
const loadedMax = 50_000;

export const unsentPulls = table({
  prefix: ["proxyCache", 2],
  key: fields<Pick<UnsentPull, "repository" | "digest">>({
    repository: text,
    digest: { encode: (digest) => digest, decode: (key) => key.rest() },
  }),
  value: json<UnsentPull>(),
  name: "the unreported pull of",
  // The upstream's retention must not miss the pull, and a later time only keeps the image longer.
  repair: ({ nowMs }, id) => ({ ...id, pulledMs: nowMs }),
});

const idOf = ({ repository, digest }: UnsentPull): string => `${repository}@${digest}`;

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
    for await (const { value } of scanRows(reader, unsentPulls, unsentPulls.range(), page)) {
      pulls.push(value);
      if (pulls.length >= loadedMax) break;
    }
    return pulls;
  });
}

/** Leaves a later pull that another process has saved. */
async function write(store: Store, changes: readonly Change[]): Promise<void> {
  const written = await runTransaction<null, never>(store, async (transaction) => {
    const stored = await unsentPulls.getMany(
      transaction,
      changes.map(({ pull }) => pull),
    );
    for (const [index, { pull, isSent }] of changes.entries()) {
      if ((stored[index]?.pulledMs ?? 0) > pull.pulledMs) continue;
      if (isSent) unsentPulls.delete(transaction, pull);
      else unsentPulls.put(transaction, pull, pull);
    }
    return ok(null);
  });
  if (!written.ok) throw new Error(`the commit was ${written.error.code}`);
}
