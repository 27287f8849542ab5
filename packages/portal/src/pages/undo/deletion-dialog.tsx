// Asks before deleting artifacts, repositories or a project, and states whether that can be undone.

import { Checkbox, Stack, Text } from "@mantine/core";
import type { ApiHeldBlob, ApiPurged } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { ApiError, type Query, request } from "../../api/client.ts";
import { notify } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { ConfirmDialog, type DialogProps } from "../../components/dialogs.tsx";
import type { Batch } from "../../components/selection.ts";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { artifactTarget } from "../artifact/artifact-queries.ts";
import { useText } from "./messages.ts";
import { reportPurges, sendPurge, type Undo, undoAll } from "./outcomes.tsx";
import { PeriodNote, usePeriod } from "./period.tsx";
import { offerUndo } from "./undo-offer.tsx";

export interface DeletionDialogProps<Row> extends DialogProps {
  readonly batch: Batch<Row>;
  /** Rows of a lower rank are deleted first. */
  readonly rank?: (row: Row) => number;
  /** Returns the API path of what is deleted. */
  readonly targetOf: (row: Row) => string;
  readonly query?: Query;
  readonly success: (count: number) => string;
  readonly isDisabled?: boolean;
  /** Returns null if the user may not undo the deletion. */
  readonly undoOf: (row: Row) => Undo | null;
  /** The limits of an undo. */
  readonly undoNote?: string;
  /** Runs before the page's data is reloaded. */
  readonly onDeleted?: (rows: readonly Row[]) => void | Promise<void>;
}

export function DeletionDialog<Row>(props: DeletionDialogProps<Row>): ReactNode {
  const { title, batch, rank, targetOf, query, success, undoOf, undoNote, onDeleted, onClose } =
    props;
  const t = useText();
  const common = useCommonText();
  const { can } = useProject();
  const period = usePeriod();
  const [isPermanent, setPermanent] = useState(false);
  const isKept = Boolean(period.data?.retention_seconds) && !isPermanent;
  const submit = async (): Promise<void> => {
    const purges: ApiPurged[] = [];
    const remove = async (row: Row): Promise<void> => {
      if (isPermanent) purges.push(await sendPurge(targetOf(row), { ...query, permanent: true }));
      else await request("DELETE", targetOf(row), { query });
    };
    const explain = (error: unknown): never => {
      const isUnanswered = error instanceof ApiError && [0, 502, 504].includes(error.status);
      throw isUnanswered ? new Error(t("mayBeDeleting")) : error;
    };
    const deleted = await batch.run((row) => remove(row).catch(explain), rank);
    await onDeleted?.(deleted);
    const count = deleted.length;
    const undos = deleted.flatMap((row) => undoOf(row) ?? []);
    const isGone = ({ repository, manifest }: ApiHeldBlob): boolean =>
      repository !== null &&
      deleted
        .slice(1)
        .some((row) =>
          `${artifactTarget(repository, manifest ?? "")}/`.startsWith(`${targetOf(row)}/`),
        );
    if (isPermanent) reportPurges(purges, isGone);
    else if (isKept && undos.length > 0) offerUndo(success(count), undoAll(undos));
    else notify(success(count), "green");
  };
  return (
    <ConfirmDialog
      title={title}
      submitLabel={isPermanent ? t("purge") : common("delete")}
      // A cached period could promise an undo after the bin was turned off.
      isDisabled={props.isDisabled || !period.isFetchedAfterMount}
      submit={submit}
      // Cancel is disabled meanwhile, because it would not stop the deletion.
      onDone={onClose}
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
