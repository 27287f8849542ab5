// Asks before the user leaves a page that has unsaved changes, or a secret that is shown only once.

import { Button, Group, Stack, Text } from "@mantine/core";
import { useWindowEvent } from "@mantine/hooks";
import { type ReactNode, use, useEffect, useId } from "react";
import { type BlockerFunction, useBlocker } from "react-router";
import { useCommonText } from "../i18n/shared-messages.ts";
import { Dialog, SetIgnoresEscape } from "./dialogs.tsx";

type Loss = "changes" | "secret";

/** What leaving would lose, by component. The router allows one blocker, and a page may have many forms. */
const losses = new Map<string, Loss>();

function useLoss(loss: Loss | false): void {
  const id = useId();
  useEffect(() => {
    if (loss) losses.set(id, loss);
    return () => void losses.delete(id);
  }, [id, loss]);
}

/** For a form that is part of a page. */
export function useUnsavedChanges(hasChanges: boolean): void {
  useLoss(hasChanges && "changes");
}

/** Marks a secret that cannot be read again. While it is rendered, Esc does not close its dialog. */
export function ShownOnce({ children }: { readonly children: ReactNode }): ReactNode {
  const setIgnoresEscape = use(SetIgnoresEscape);
  useLoss("secret");
  useEffect(() => {
    setIgnoresEscape(true);
    return () => setIgnoresEscape(false);
  }, [setIgnoresEscape]);
  return children;
}

/** The portal replaces the location if the page cannot stay, as after a deletion or an expired session. */
const shouldBlock: BlockerFunction = ({ currentLocation, nextLocation, historyAction }) =>
  losses.size > 0 &&
  historyAction !== "REPLACE" &&
  nextLocation.pathname !== currentLocation.pathname;

/** Render it once, above all pages. */
export function LeaveGuard(): ReactNode {
  const t = useCommonText();
  const blocker = useBlocker(shouldBlock);
  useWindowEvent("beforeunload", (event) => {
    if (losses.size > 0) event.preventDefault();
  });
  if (blocker.state !== "blocked") return null;
  const hasSecret = [...losses.values()].includes("secret");
  return (
    <Dialog title={t("leaveTitle")} onClose={blocker.reset}>
      <Stack>
        <Text size="sm">{t(hasSecret ? "leaveSecret" : "leaveChanges")}</Text>
        <Group justify="flex-end" gap="xs">
          <Button variant="default" data-autofocus onClick={blocker.reset}>
            {t("stay")}
          </Button>
          <Button color="red.9" onClick={blocker.proceed}>
            {t("leave")}
          </Button>
        </Group>
      </Stack>
    </Dialog>
  );
}
