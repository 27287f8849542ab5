// Keeps a text field in step with the parameter of the URL that it edits.

import { useWindowEvent } from "@mantine/hooks";
import { type RefObject, useEffect, useEffectEvent } from "react";
import { useLocation, useNavigationType } from "react-router";

/**
 * Calls `show` after each navigation. The URL lags behind a user who is typing, so a field that has the
 * focus follows only Back and Forward.
 */
export function useFollowUrl(
  input: RefObject<HTMLInputElement | null>,
  show: (isFromHistory: boolean) => void,
): void {
  const location = useLocation();
  const isFromHistory = useNavigationType() === "POP";
  const follow = useEffectEvent(() => {
    if (isFromHistory || input.current !== document.activeElement) show(isFromHistory);
  });
  // biome-ignore lint/correctness/useExhaustiveDependencies: each navigation gives a new location.
  useEffect(() => follow(), [location]);
  // If the user goes back before the typed text's location has rendered, the location never changes.
  useWindowEvent("popstate", () => show(true));
}
