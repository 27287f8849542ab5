// The notification after a deletion, with its Undo button. It outlives the page that showed it.

import { Button, Group } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import type { ReactNode } from "react";
import { notify, useAction } from "../../api/queries.ts";
import { useText } from "./messages.ts";

const offerMs = 60_000;
/** Only the last deletion has an offer, so that a series of deletions does not cover the page. */
let lastOffer = "";

/** `undo` reports its own result. */
export function offerUndo(message: string, undo: () => Promise<void>): void {
  const run = async (): Promise<void> => {
    notifications.update({ id, message: offer, autoClose: false });
    await undo();
    notifications.hide(id);
  };
  const offer = <Offer message={message} run={run} />;
  notifications.hide(lastOffer);
  const id = notify(offer, "green", offerMs);
  lastOffer = id;
}

function Offer({ message, run }: { message: string; run: () => Promise<void> }): ReactNode {
  const t = useText();
  const action = useAction(run);
  return (
    <Group justify="space-between" wrap="nowrap">
      {message}
      <Button
        variant="light"
        size="compact-sm"
        flex="none"
        loading={action.isPending}
        onClick={() => action.mutate()}
      >
        {t("undo")}
      </Button>
    </Group>
  );
}
