// Remembers which conflicts the user has been shown, for as long as their dialog or page stays open.

import { useEffect, useState } from "react";

/**
 * The versions that an error has described to the user, by path and by the version on the page. When the
 * user repeats the action, only later changes stop it.
 */
export const reported = new Map<string, unknown>();

/** Returns a wrapper for an action. The conflicts that it reports are forgotten when the caller unmounts. */
export function useReportScope(): <Output>(run: () => Promise<Output>) => Promise<Output> {
  const [scope] = useState(() => ({ keys: new Set<string>(), isOpen: true }));
  useEffect(() => {
    scope.isOpen = true;
    return () => {
      scope.isOpen = false;
      for (const key of scope.keys) reported.delete(key);
    };
  }, [scope]);
  return async (run) => {
    const before = new Set(reported.keys());
    try {
      return await run();
    } finally {
      for (const key of reported.keys()) {
        if (before.has(key)) continue;
        if (scope.isOpen) scope.keys.add(key);
        else reported.delete(key);
      }
    }
  };
}
