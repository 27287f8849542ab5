// Leaves the pages of a project that the user has just deleted or lost access to.

import { useEffect, useRef } from "react";
import { useNavigate } from "react-router";
import { keyOf, queryClient } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";

/** Await the function before the action ends, or the reload of the old page would be refused. */
export function useLeaveProject(): () => Promise<void> {
  const navigate = useNavigate();
  const key = keyOf("GET /projects/:project", { project: useProject().project.name });
  // Null once the component is unmounted.
  const onUnmount = useRef<(() => void)[] | null>(null);
  useEffect(() => {
    onUnmount.current = [];
    return () => {
      for (const resolve of onUnmount.current ?? []) resolve();
      onUnmount.current = null;
    };
  }, []);
  return async () => {
    await navigate("/projects", { replace: true });
    // The navigation ends before React has replaced the page.
    await new Promise<void>((resolve) => {
      if (onUnmount.current === null) resolve();
      else onUnmount.current.push(resolve);
    });
    queryClient.removeQueries({
      predicate: ({ queryKey }) => `${queryKey[0]}/`.startsWith(`${key}/`),
    });
  };
}
