// Caches the sizes of large recycle bins, because measuring takes time proportional to the entries.
// A small bin is measured for each request, so its size is always current.

import { type Env, errorMessage } from "@sampan/env";
import { Mutex, sleepUnlessAborted } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import { readHead, withSnapshot } from "../../../base/index.ts";
import { entriesRange } from "../entries/records.store.ts";
import { measure, noUsage, type Usage } from "./usage.store.ts";

export type ReadUsage = (projectId: number | null) => Promise<Usage & { isComplete: boolean }>;

interface Cached {
  usage: Usage;
  isComplete: boolean;
  /** Monotonic. Infinity while the bin is being measured. */
  freshUntilMs: number;
  /** The result of `readRevision` before the last complete measurement. */
  revision?: string;
}

const smallEntriesMax = 200;
/** A size is fresh for this many times the time that measuring took. */
const freshTimes = 50;
/** After this, a request gets the previous size, or what is counted so far. */
const waitMsMax = 3_000;
const binsMax = 1_000;
/** A bin that seems unchanged is still measured this often. */
const unchangedMsMax = 60 * 60_000;

export function createUsageCache(env: Env, store: Store, closed: AbortSignal): ReadUsage {
  const bins = new BoundedCache<number | "all", Cached>({ max: binsMax });
  const measuring = new Mutex();

  /** Any event, even a pull, counts as a change. Expiry lowers the number of entries. */
  function readRevision(projectId: number | null): Promise<string> {
    return withSnapshot(store, async (reader) => {
      const { total } = await reader.count(entriesRange(projectId), {
        skip: 0,
        limit: 0,
      });
      const period = Math.floor(env.clock.monotonic() / unchangedMsMax);
      return `${(await readHead(reader)).seq} ${total} ${period}`;
    });
  }

  async function refresh(projectId: number | null, cached: Cached): Promise<void> {
    const startMs = env.clock.monotonic();
    try {
      const revision = await readRevision(projectId);
      if (revision !== cached.revision) {
        let usage = noUsage();
        for await (usage of measure(store, projectId)) {
          if (!cached.isComplete) cached.usage = usage;
          if (!(await sleepUnlessAborted(env.clock, 0, closed))) return;
        }
        Object.assign(cached, { usage, revision, isComplete: true });
      }
    } catch (error) {
      if (closed.aborted) return;
      env.log.warn("cannot measure the recycle bin", { error: errorMessage(error) });
    }
    cached.freshUntilMs = startMs + (env.clock.monotonic() - startMs) * freshTimes;
  }

  return async (projectId) => {
    const page = { limit: smallEntriesMax + 1, keysOnly: true };
    const keys = await withSnapshot(store, (reader) => reader.scan(entriesRange(projectId), page));
    const bin = projectId ?? "all";
    const cached: Cached = bins.get(bin) ?? {
      usage: noUsage(),
      isComplete: false,
      freshUntilMs: 0,
    };
    bins.delete(bin);
    if (keys.length <= smallEntriesMax) {
      let total = noUsage();
      for await (const usage of measure(store, projectId)) total = usage;
      return { ...total, isComplete: true };
    }
    bins.set(bin, cached);
    if (env.clock.monotonic() >= cached.freshUntilMs) {
      cached.freshUntilMs = Number.POSITIVE_INFINITY;
      const done = new AbortController();
      void measuring.run(() => refresh(projectId, cached)).finally(() => done.abort());
      await sleepUnlessAborted(env.clock, waitMsMax, done.signal);
    }
    return { ...cached.usage, isComplete: cached.isComplete };
  };
}
