// Runs one update of one ecosystem, renews its lease meanwhile, and records the result.

import { type Env, errorMessage } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feed, FeedProgress } from "@sampan/scanner/feed";
import { ScanError } from "@sampan/scanner/model";
import { isStoreFailure, whileRenewing } from "../../base/index.ts";
import { readContents, readStoredRecords, storeUpdate } from "./advisory-writes.store.ts";
import { defaultMaxAgeMs } from "./age.core.ts";
import { type RunningUpdate, requestUpdate, type UpdateState } from "./schedule.core.ts";
import { changeUpdateState, type Lease } from "./update-state.store.ts";

export interface FeedSettings {
  /** A URL or a directory. */
  readonly location: string;
  readonly spoolDirectory: string | undefined;
  readonly maxAgeMs?: number;
  /** Set by the first update. Updates share the feed, which limits their memory together. */
  opened?: Feed;
}

/** Also how often the progress is published. */
const renewMs = 2_000;

type Ending = (state: UpdateState) => UpdateState;

/**
 * Updates the ecosystem whose lease the caller has just taken, and releases the lease. A failure of
 * the feed is recorded in the ecosystem's state. Only a failure to record it is thrown.
 */
export async function runUpdate(
  env: Env,
  store: Store,
  task: { readonly feed: FeedSettings; readonly lease: Lease; readonly isFull: boolean },
  signal: AbortSignal,
): Promise<void> {
  const { feed, lease, isFull } = task;
  const { ecosystem, token } = lease;
  const startMs = env.clock.now();
  let progress: FeedProgress | null = null;

  function whileHeld(change: (state: UpdateState, running: RunningUpdate) => UpdateState) {
    return lease.turns.run(() =>
      changeUpdateState(store, ecosystem, (state) =>
        state.running?.token === token ? change(state, state.running) : null,
      ),
    );
  }

  /** The update outlasts a failure of the store, because each of its writes checks the lease. */
  async function renew(): Promise<boolean> {
    try {
      const { running } = await whileHeld((state, held) => ({
        ...state,
        running: { ...held, renewedMs: env.clock.now(), progress },
      }));
      return running?.token === token;
    } catch (error) {
      if (!isStoreFailure(error)) throw error;
      return true;
    }
  }

  function failed(message: string, isMissing: boolean): Ending {
    env.log.warn("advisory update failed", { ecosystem, error: message });
    const failure = { token, message, isMissing, startMs };
    return (state) => ({ ...state, failure: { ...failure, endMs: env.clock.now() } });
  }

  async function update(stopped: AbortSignal): Promise<Ending> {
    const { createFeed } = await import("@sampan/scanner/feed");
    feed.opened ??= createFeed(env, feed);
    const source = feed.opened;
    const readStored = (ids: readonly string[]) => readStoredRecords(store, ecosystem, ids);
    const { position } = await readContents(store, ecosystem);
    let ending: Ending | null = null;
    await source.update({
      ecosystem,
      since: isFull ? null : position,
      signal: stopped,
      readStored,
      storedTimes: async (ids) =>
        (await readStored(ids)).map((stored) => stored?.modifiedMs ?? null),
      onProgress(current) {
        progress = current;
      },
      async apply(records) {
        const onProgress = (done: number) => {
          progress = { phase: "storing", unit: "records", done, total: records.count };
        };
        const stored = await storeUpdate(store, lease, records, {
          signal: stopped,
          onProgress,
          nowMs: startMs,
          maxAgeMs: feed.maxAgeMs ?? defaultMaxAgeMs,
        });
        const skipped = records.skippedCount;
        const examples = records.skipped.map((id, index) => `${id}: ${records.skipReasons[index]}`);
        if (skipped > 0) {
          env.log.warn("skipped advisories that cannot be used", { ecosystem, skipped, examples });
        }
        if (stored.written + stored.removed > 0) {
          env.log.info("updated advisories", { ecosystem, ...stored });
        }
        ending = (state) => ({
          ...state,
          updatedMs: env.clock.now(),
          failure: null,
          ...(records.isFull || skipped >= state.skipped
            ? { skipped, skippedExamples: examples }
            : {}),
        });
      },
    });
    return (
      ending ?? failed(`the advisory feed ${feed.location} has no records for ${ecosystem}`, true)
    );
  }

  function interruptedOrFailed(error: unknown, held: AbortSignal): Ending {
    if (held.aborted) return (state) => requestUpdate(state, isFull);
    // Whatever the feed contains, it must not end the process that serves pulls.
    if (!(error instanceof ScanError) && !isStoreFailure(error)) {
      env.log.error("unexpected error in an advisory update", { ecosystem, error });
    }
    const what = `cannot update the ${ecosystem} advisories from ${feed.location}`;
    return failed(`${what}: ${errorMessage(error).slice(0, 1_000)}`, false);
  }

  const ending = await whileRenewing(env.clock, { everyMs: renewMs, renew }, signal, (held) =>
    update(held).catch((error: unknown) => interruptedOrFailed(error, held)),
  );
  await whileHeld((state) => ({ ...ending(state), running: null }));
}
