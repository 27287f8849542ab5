// Loads an ecosystem when a scan first needs it, and keeps those that were needed up to date.

import { type Env, errorMessage } from "@sampan/env";
import { Mutex, Semaphore, sleepUnlessAborted } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { optInEcosystems, ScanError } from "@sampan/scanner/model";
import { isStoreFailure } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { listContents, readCoverage } from "./advisories.store.ts";
import { readContents } from "./advisory-writes.store.ts";
import { createFeedMetrics } from "./metrics.ts";
import {
  isDue,
  isRunning,
  reusableFailure,
  startUpdate,
  type UpdateState,
} from "./schedule.core.ts";
import { SharedTasks } from "./shared-tasks.ts";
import { runUpdate } from "./update.ts";
import { changeUpdateState, listUpdateStates } from "./update-state.store.ts";

export interface AdvisoryOptions {
  /** The URL or directory of the advisory feed. Null or absent turns the feed off. */
  readonly advisoryFeed?: string | null;
  /** The time between updates of a loaded ecosystem. Default: one hour. */
  readonly advisoryUpdateIntervalMs?: number;
  /** The ecosystems that need an opt-in and may be loaded: `Wolfi`, `Chainguard`. */
  readonly advisoryOptIn?: readonly string[];
  /** Where a feed's downloads wait. Default: the system's temporary directory. */
  readonly spoolDirectory?: string;
}

export interface NotLoaded {
  readonly ecosystem: string;
  readonly reason: string;
}

export interface Advisories {
  /** The feed's URL or directory. Null if the feed is off. */
  readonly feed: string | null;
  readonly updateIntervalMs: number;
  /** The second argument of `ecosystemsOf`. */
  readonly optIn: readonly string[];
  /**
   * Resolves when each ecosystem is loaded or is known to be unavailable, and returns the latter.
   * If another process is loading one, it waits for that. Throws a `ScanError` if an ecosystem was
   * never loaded and the feed is unreachable or damaged. If all are loaded, it costs one read.
   */
  ensureLoaded(ecosystems: readonly string[], signal: AbortSignal): Promise<NotLoaded[]>;
  /** Returns the reason that a report gives for an ecosystem that is not loaded. */
  whyNotLoaded(ecosystem: string): string;
  /** Returns why this process does not update the ecosystem, or null if it does. */
  whyNotUpdated(ecosystem: string): string | null;
  /** Calls `listener` after each update in this process. Other processes must poll the revision. */
  onUpdate(listener: () => void): void;
  /** Makes the loop look for requested updates now. */
  wake(): void;
  run(signal: AbortSignal): Promise<void>;
}

export const feedOffReason = "the advisory feed is off; see the setting advisoryFeed";

/** How often the loop looks for due updates, including those that a dead process left. */
const checkMs = 15_000;
/** How often a scan checks whether another process has finished loading. */
const waitMs = 500;
/** Each update needs a thread and its memory. With two, a large download does not block the rest. */
const concurrentUpdatesMax = 2;

export function createAdvisories(
  env: Env,
  { store }: { readonly store: Store },
  options: AdvisoryOptions,
): Advisories {
  const { advisoryFeed: location = null, advisoryOptIn: optIn = [], spoolDirectory } = options;
  const updateIntervalMs = options.advisoryUpdateIntervalMs ?? 3_600_000;
  const metrics = createFeedMetrics(env);
  const slots = new Semaphore(concurrentUpdatesMax);
  const updates = new SharedTasks();
  const listeners: (() => void)[] = [];
  let woken = new AbortController();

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

  /** Runs an update if `isWanted` holds for the stored state, or joins the one in this process. */
  function update(
    ecosystem: string,
    isWanted: (state: UpdateState, nowMs: number) => boolean,
    signal: AbortSignal,
  ): Promise<void> {
    return updates.join(ecosystem, signal, (stopped) =>
      slots.run(1, async () => {
        if (location === null || stopped.aborted) return;
        const lease = { ecosystem, token: env.random.uuid(), turns: new Mutex() };
        const { running } = await changeUpdateState(store, ecosystem, (state) => {
          const nowMs = env.clock.now();
          const isFree = !isRunning(state, nowMs);
          return isFree && isWanted(state, nowMs) ? startUpdate(state, lease.token, nowMs) : null;
        });
        if (running?.token !== lease.token) return;
        const feed = { location, spoolDirectory };
        await runUpdate(env, store, { feed, lease, isFull: running.isFull }, stopped);
        for (const listener of listeners) listener();
        woken.abort();
      }),
    );
  }

  /** Returns null once the ecosystem is loaded, or the reason why it is unavailable. */
  async function load(ecosystem: string, signal: AbortSignal): Promise<string | null> {
    const readState = async () => (await withSnapshot(store, listUpdateStates)).get(ecosystem);
    const before = await readState();
    if (whyNotUpdated(ecosystem) !== null) {
      // With a stored state, the ecosystem is loaded as soon as the settings allow it.
      if (before === undefined) await changeUpdateState(store, ecosystem, (state) => state);
      return whyNotLoaded(ecosystem);
    }
    const failureOf = (state: UpdateState, nowMs: number) =>
      reusableFailure(state, before?.failure ?? null, nowMs);
    for (;;) {
      signal.throwIfAborted();
      const state = await readState();
      if ((await readContents(store, ecosystem)).position !== null) return null;
      const nowMs = env.clock.now();
      const isBusy = state !== undefined && isRunning(state, nowMs);
      const failure = state === undefined || isBusy ? null : failureOf(state, nowMs);
      if (failure?.isMissing) return failure.message;
      if (failure !== null) throw new ScanError(failure.message);
      if (isBusy && !updates.has(ecosystem)) await env.clock.sleep(waitMs, signal);
      else await update(ecosystem, (current, ms) => failureOf(current, ms) === null, signal);
    }
  }

  function retryLater(error: unknown, signal: AbortSignal): void {
    if (signal.aborted) return;
    if (!isStoreFailure(error)) throw error;
    env.log.warn("advisory update failed; retrying later", { error: errorMessage(error) });
  }

  async function run(signal: AbortSignal): Promise<void> {
    const started = new Map<string, Promise<void>>();
    const due = (state: UpdateState, nowMs: number) => isDue(state, nowMs, updateIntervalMs);
    const wake = () => woken.abort();
    signal.addEventListener("abort", wake);
    while (!signal.aborted) {
      woken = new AbortController();
      try {
        const states = await withSnapshot(store, listUpdateStates);
        if (states.size > 0) metrics.publish(states, await withSnapshot(store, listContents));
        for (const [ecosystem, state] of states) {
          const isOurs = whyNotUpdated(ecosystem) === null && !started.has(ecosystem);
          // A scan's load is joined, so that it finishes even if that scan is stopped.
          if (!isOurs || !(due(state, env.clock.now()) || updates.has(ecosystem))) continue;
          const task = update(ecosystem, due, signal)
            .finally(() => started.delete(ecosystem))
            .then(wake, (error: unknown) => retryLater(error, signal));
          started.set(ecosystem, task);
        }
      } catch (error) {
        retryLater(error, signal);
      }
      await sleepUnlessAborted(env.clock, Math.min(checkMs, updateIntervalMs), woken.signal);
    }
    await Promise.all(started.values());
  }

  return {
    feed: location,
    updateIntervalMs,
    optIn,
    async ensureLoaded(ecosystems, signal) {
      const { ecosystems: loaded } = await withSnapshot(store, readCoverage);
      const notLoaded: NotLoaded[] = [];
      for (const ecosystem of ecosystems) {
        const reason = loaded.has(ecosystem) ? null : await load(ecosystem, signal);
        if (reason !== null) notLoaded.push({ ecosystem, reason });
      }
      return notLoaded;
    },
    whyNotLoaded,
    whyNotUpdated,
    onUpdate: (listener) => void listeners.push(listener),
    wake: () => woken.abort(),
    run,
  };
}
