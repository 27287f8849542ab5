// Loads an ecosystem when a scan first needs it, and keeps those that were needed up to date.

import type { Env } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import type { FeedProgress } from "@sampan/scanner/feed";
import { optInEcosystems, ScanError } from "@sampan/scanner/model";
import { type Loop, loop, withSnapshot } from "../../base/index.ts";
import { readAges, readCoverage } from "./advisories.store.ts";
import { beginGrace, markStale } from "./advisory-writes.store.ts";
import { defaultMaxAgeMs, listLoadedWithoutLimit, nextStaleDates } from "./age.core.ts";
import { createFeedMetrics, type FeedMetrics } from "./metrics.ts";
import {
  isDue,
  isRunning,
  newUpdateState,
  requestUpdate,
  reusableFailure,
  startUpdate,
  type UpdateState,
  wasSlow,
} from "./schedule.core.ts";
import { runUpdate } from "./update.ts";
import { changeUpdateState, listUpdateStates } from "./update-state.store.ts";

export interface AdvisoryOptions {
  /** The URL or directory of the advisory feed. Null or absent turns the feed off. */
  readonly advisoryFeed?: string | null;
  /** The time between updates of a loaded ecosystem. Default: one hour. */
  readonly advisoryUpdateIntervalMs?: number;
  /** Older data is a gap in the coverage. Default: 30 days. */
  readonly advisoryMaxAgeMs?: number;
  /** The ecosystems that need an opt-in and may be loaded: `Wolfi`, `Chainguard`. */
  readonly advisoryOptIn?: readonly string[];
  /** Where a feed's downloads wait. Default: the system's temporary directory. */
  readonly spoolDirectory?: string;
}

/** An ecosystem whose first load has not finished. */
export interface Loading {
  readonly ecosystem: string;
  readonly progress: FeedProgress | null;
  /** True if the load has only just been requested, so that a small one is about to end. */
  readonly isNew: boolean;
}

export interface Advisories {
  /** The feed's URL or directory. Null if the feed is off. */
  readonly feed: string | null;
  readonly updateIntervalMs: number;
  readonly maxAgeMs: number;
  /** The second argument of `ecosystemsOf`. */
  readonly optIn: readonly string[];
  /**
   * Has the loop load those of the ecosystems that were never loaded, and returns the loads to wait
   * for. An ecosystem that is off, or that the feed lacks, is not among them. `sinceMs` is when the
   * caller first asked. Throws a `ScanError` if a load has failed, unless its ecosystem is `optional`.
   * If all are loaded, it costs one read.
   */
  requestLoads(
    ecosystems: readonly string[],
    sinceMs: number,
    optional?: readonly string[],
  ): Promise<Loading[]>;
  /** Returns the reason that a report gives for an ecosystem that is not loaded. */
  whyNotLoaded(ecosystem: string): string;
  /** Returns why this process does not update the ecosystem, or null if it does. */
  whyNotUpdated(ecosystem: string): string | null;
  /** Calls `listener` after each update in this process. Other processes must poll the revision. */
  onUpdate(listener: () => void): void;
  /** Makes the loop look for requested updates now. */
  wake(): void;
  readonly loop: Loop;
}

export const feedOffReason = "the advisory feed is off; see the setting advisoryFeed";

/** How often the loop looks for due updates, including those that a dead process left. */
const checkMs = 15_000;
/** A load counts as new for this long. */
const newLoadMs = 1_000;

export function createAdvisories(
  env: Env,
  { store }: { readonly store: Store },
  options: AdvisoryOptions,
): Advisories {
  const { advisoryFeed: location = null, advisoryOptIn: optIn = [], spoolDirectory } = options;
  const updateIntervalMs = options.advisoryUpdateIntervalMs ?? 3_600_000;
  const maxAgeMs = options.advisoryMaxAgeMs ?? defaultMaxAgeMs;
  const metrics = createFeedMetrics(env);
  const feed = location === null ? null : { location, spoolDirectory, maxAgeMs };
  /** When this process last requested the first load of each ecosystem, in monotonic time. */
  const requestedMs = new Map<string, number>();
  const listeners: (() => void)[] = [];
  const started = new Map<string, Promise<void>>();

  function whyNotUpdated(ecosystem: string): string | null {
    if (optInEcosystems.includes(ecosystem) && !optIn.includes(ecosystem)) {
      return `the licence of the ${ecosystem} advisories requires an opt-in; see the setting advisoryOptIn`;
    }
    return location === null ? feedOffReason : null;
  }

  function whyNotLoaded(ecosystem: string): string {
    const reason = whyNotUpdated(ecosystem) ?? "see 'sampan advisories status'";
    return `no ${ecosystem} advisories are loaded: ${reason}`;
  }

  /** Runs an update, unless another process has started it meanwhile. */
  async function update(ecosystem: string, signal: AbortSignal): Promise<void> {
    if (feed === null) return;
    const lease = { ecosystem, token: env.random.uuid(), turns: new Mutex() };
    const { running } = await changeUpdateState(store, ecosystem, (state) => {
      const nowMs = env.clock.now();
      return isDue(state, nowMs, updateIntervalMs) ? startUpdate(state, lease.token, nowMs) : null;
    });
    if (running?.token !== lease.token) return;
    await runUpdate(env, store, { feed, lease, isFull: running.isFull }, signal);
    for (const listener of listeners) listener();
  }

  async function requestLoads(
    ecosystems: readonly string[],
    sinceMs: number,
    optional: readonly string[] = [],
  ): Promise<Loading[]> {
    const states = await withSnapshot(store, async (reader) => {
      const { ecosystems: loaded } = await readCoverage(reader);
      const lacking = ecosystems.filter((ecosystem) => !loaded.has(ecosystem));
      const stored = lacking.length === 0 ? null : await listUpdateStates(reader);
      return lacking.map(
        (ecosystem) => [ecosystem, stored?.get(ecosystem) ?? newUpdateState] as const,
      );
    });
    const loading: Loading[] = [];
    for (const [ecosystem, state] of states) {
      if (whyNotUpdated(ecosystem) !== null) {
        // With a stored state, the ecosystem is loaded as soon as the settings allow it.
        if (state === newUpdateState) await changeUpdateState(store, ecosystem, (same) => same);
        continue;
      }
      const isOptional = optional.includes(ecosystem);
      // On a closed network each attempt lasts until its timeout, so the retries are left to the loop.
      if (isOptional && state.failure !== null && wasSlow(state.failure)) continue;
      const nowMs = env.clock.now();
      const isBusy = isRunning(state, nowMs);
      const isUnderWay = isBusy || state.requested !== null;
      const failure = reusableFailure(state, sinceMs, nowMs);
      // A newer attempt replaces an earlier failure, but not the failure of the caller's own attempt.
      if (failure !== null && (!isUnderWay || failure.endMs >= sinceMs)) {
        if (failure.isMissing || isOptional) continue;
        throw new ScanError(failure.message);
      }
      if (!isUnderWay) {
        await changeUpdateState(store, ecosystem, (current) =>
          current.running === null ? requestUpdate(current, false) : null,
        );
        requestedMs.set(ecosystem, env.clock.monotonic());
      }
      if (!isBusy) updates.wake();
      const isNew = env.clock.monotonic() - (requestedMs.get(ecosystem) ?? -Infinity) < newLoadMs;
      loading.push({ ecosystem, progress: state.running?.progress ?? null, isNew });
    }
    return loading;
  }

  const updates = loop({
    name: "advisory update",
    effects: "none",
    everyMs: Math.min(checkMs, updateIntervalMs),
    async run(signal, fail): Promise<void> {
      const states = await withSnapshot(store, listUpdateStates);
      if (states.size > 0) await reviewAges(env, { store, metrics, advisories }, states);
      for (const [ecosystem, state] of states) {
        const isOurs = whyNotUpdated(ecosystem) === null && !started.has(ecosystem);
        if (!isOurs || !isDue(state, env.clock.now(), updateIntervalMs)) continue;
        const task = update(ecosystem, signal).finally(() => started.delete(ecosystem));
        started.set(ecosystem, task.then(updates.wake, fail));
      }
    },
    stop: () => Promise.all(started.values()),
  });

  const advisories: Advisories = {
    feed: location,
    maxAgeMs,
    updateIntervalMs,
    optIn,
    requestLoads,
    whyNotLoaded,
    whyNotUpdated,
    onUpdate: (listener) => void listeners.push(listener),
    wake: updates.wake,
    loop: updates,
  };
  return advisories;
}

/**
 * Publishes the metrics, and marks the ecosystems that have become stale. One that can be updated gets
 * an attempt first, so that a start after a long stop or an upgrade denies no pull.
 */
async function reviewAges(
  { clock }: Env,
  deps: { readonly store: Store; readonly metrics: FeedMetrics; readonly advisories: Advisories },
  states: ReadonlyMap<string, UpdateState>,
): Promise<void> {
  const { store, metrics, advisories } = deps;
  const { contents, stale, grace } = await withSnapshot(store, readAges);
  metrics.publish(states, contents);
  const ecosystems = grace === null ? listLoadedWithoutLimit(contents, stale) : [];
  if (ecosystems.length > 0) return beginGrace(store, { sinceMs: clock.now(), ecosystems });
  const all = { nowMs: clock.now(), maxAgeMs: advisories.maxAgeMs, settled: [...states.keys()] };
  const next = nextStaleDates(contents, stale, all, grace);
  if (next === null) return;
  const settled: string[] = [];
  for (const [name, { failure, requested, running }] of states) {
    if (name in stale || !(name in next)) continue;
    if (failure !== null || advisories.whyNotUpdated(name) !== null) settled.push(name);
    else if (requested === null && running === null) {
      await changeUpdateState(store, name, (state) => requestUpdate(state, false));
      advisories.wake();
    }
  }
  await markStale(store, { ...all, settled });
}
