// Records pulls in the audit log. Like the counts (pulls.job.ts) they are buffered in memory, so a
// crash loses a few seconds of them. Repeated pulls are deduplicated: if a cluster's nodes pull an
// image a thousand times with one account, it is logged once per interval.

import { type Env, IoError } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { type Client, sourceOf } from "../../access/index.ts";
import { logPulls, type PullEvent } from "./pulls.store.ts";

export interface PullLog {
  /** Hot path. */
  note(pull: Pull): void;
  /** The number of pulls that are not yet written. */
  size(): number;
  /** Pulls that cannot be written stay for the next call. Calls must not overlap. */
  write(): Promise<void>;
}

export interface Pull {
  readonly repository: RepositoryName;
  readonly digest: Digest;
  /** Null if the manifest was pulled by digest. */
  readonly tag: Tag | null;
  readonly actor: string;
  readonly client?: Client | undefined;
}

/** The same pull by the same user is logged again after this interval. */
export const toldAgainMs = 10 * 60_000;
/** Size of the deduplication cache. An evicted pull is logged again. */
const toldMax = 10_000;
/** The pulls in one transaction. */
export const loggedTogetherMax = 500;
/** Only a store that fails lets the buffer reach this size. Further pulls are counted in a warning. */
export const gatheredMax = 100_000;

export function createPullLog(env: Env, { store }: { readonly store: Store }): PullLog {
  /** When each pull was last logged, on the monotonic clock. */
  const told = new BoundedCache<string, number>({ max: toldMax });
  const gathered: PullEvent[] = [];
  let missing = 0;
  return {
    note({ repository, digest, tag, actor, client }) {
      const key = `${actor}\n${repository}\n${tag ?? ""}\n${digest}`;
      const nowMs = env.clock.monotonic();
      const toldMs = told.get(key);
      if (toldMs !== undefined && nowMs - toldMs < toldAgainMs) return;
      if (gathered.length >= gatheredMax) {
        missing += 1;
        return;
      }
      told.set(key, nowMs);
      const tags = tag === null ? [] : [tag];
      const occurredMs = env.clock.now();
      const source = client && sourceOf(client);
      gathered.push({
        type: "artifact.pulled",
        repository,
        digest,
        tags,
        actor,
        occurredMs,
        source,
      });
    },
    size: () => gathered.length,
    async write() {
      if (missing > 0)
        env.log.warn("some pulls were not recorded in the audit log", { count: missing });
      missing = 0;
      for (let left = gathered.length; left > 0; left -= loggedTogetherMax) {
        const page = gathered.slice(0, loggedTogetherMax);
        const written = await logPulls(store, page);
        if (!written.ok) {
          throw new IoError("busy", `cannot log pulls: the commit was ${written.error.code}`);
        }
        gathered.splice(0, page.length);
      }
    },
  };
}
