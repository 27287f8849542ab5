// Asks before deleting an artifact, a repository or a project, and states whether that can be undone.

import { Checkbox, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { request } from "../../api/client.ts";
import { notify } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { ConfirmDialog, type DialogProps } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { purge } from "./outcomes.tsx";
import { PeriodNote, usePeriod } from "./period.tsx";
import { offerUndo } from "./undo-offer.tsx";

export interface DeletionDialogProps extends DialogProps {
  /** The API path of what is deleted. */
  readonly target: string;
  readonly success: string;
  readonly isDisabled?: boolean;
  /** Null if the user may not undo the deletion. */
  readonly undo: (() => Promise<void>) | null;
  /** The limits of an undo. */
  readonly undoNote?: string;
  /** Runs before the page's data is reloaded. */
  readonly onDeleted?: () => void | Promise<void>;
}

export function DeletionDialog(props: DeletionDialogProps): ReactNode {
  const { title, target, success, undo, undoNote, onDeleted, onClose } = props;
  const t = useText();
  const common = useCommonText();
  const { can } = useProject();
  const period = usePeriod();
  const [isPermanent, setPermanent] = useState(false);
  const isKept = Boolean(period.data?.retention_seconds) && !isPermanent;
  const submit = async (): Promise<void> => {
    await (isPermanent ? purge(target, { permanent: true }) : request("DELETE", target));
    await onDeleted?.();
    if (isKept && undo !== null) offerUndo(success, undo);
    else if (!isPermanent) notify(success, "green");
  };
  return (
    <ConfirmDialog
      title={title}
      submitLabel={isPermanent ? t("purge") : common("delete")}
      // A cached period could promise an undo after the bin was turned off.
      isDisabled={props.isDisabled || !period.isFetchedAfterMount}
      submit={submit}
      onClose={onClose}
    >
      <Stack gap="sm">
        <div>{props.children}</div>
        {isPermanent ? (
          <Text inherit c="red" fw={600}>
            {t("cannotUndo")}
          </Text>
        ) : (
          <PeriodNote />
        )}
        {isKept && undoNote}
        {can("project:delete") && (
          <Checkbox
            label={t("purge")}
            description={t("permanentHint")}
            checked={isPermanent}
            onChange={(event) => setPermanent(event.currentTarget.checked)}
          />
        )}
      </Stack>
    </ConfirmDialog>
  );
}
