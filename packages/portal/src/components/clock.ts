// Hooks that render or read again as time passes.

import type { UseQueryResult } from "@tanstack/react-query";
import { useEffect, useState, useSyncExternalStore } from "react";

const tickMs = 20_000;
const listeners = new Set<() => void>();
let ticks = 0;
let timer: ReturnType<typeof setInterval> | undefined;

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  timer ??= setInterval(() => {
    ticks += 1;
    for (const each of listeners) each();
  }, tickMs);
  return () => {
    listeners.delete(listener);
    if (listeners.size > 0) return;
    clearInterval(timer);
    timer = undefined;
  };
}

/** Returns the time, and renders again often enough that "2 minutes ago" stays true. */
export function useNow(): Date {
  useSyncExternalStore(subscribe, () => ticks);
  return new Date();
}

/** The server waits 5 s for a part that is down, and then responds with the cause. */
const overdueMs = 6_000;

/** Returns true once `isWaiting` has been true for longer than a request should take. */
export function useIsOverdue(isWaiting: boolean): boolean {
  const [isOverdue, setOverdue] = useState(false);
  useEffect(() => {
    if (!isWaiting) return;
    const timeout = setTimeout(() => setOverdue(true), overdueMs);
    return () => {
      clearTimeout(timeout);
      setOverdue(false);
    };
  }, [isWaiting]);
  return isWaiting && isOverdue;
}

const refreshMs = 30_000;

/**
 * Keeps a status current that changes slowly, or costs too much to poll. Give the query the headers
 * `noSessionRenewal`, or an open page would keep its session alive.
 */
export function useRefresh({ refetch }: Pick<UseQueryResult, "refetch">): void {
  useEffect(() => {
    const interval = setInterval(() => {
      if (!document.hidden) void refetch({ cancelRefetch: false });
    }, refreshMs);
    return () => clearInterval(interval);
  }, [refetch]);
}
