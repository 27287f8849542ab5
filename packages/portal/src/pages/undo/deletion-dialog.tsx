// Asks before deleting artifacts, repositories or a project, and states whether that can be undone.

import { Checkbox, Stack, Text } from "@mantine/core";
import type { ApiHeldBlob, ApiInUse, ApiPurged } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { ApiError } from "../../api/client.ts";
import { notify } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import type { DialogProps } from "../../components/dialogs.tsx";
import type { Batch } from "../../components/selection.ts";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { InUseDialog } from "./in-use.tsx";
import { useText } from "./messages.ts";
import { reportPurges, type Undo, undoAll } from "./outcomes.tsx";
import { PeriodNote, usePeriod } from "./period.tsx";
import { offerUndo } from "./undo-offer.tsx";

export interface DeletionDialogProps<Row> extends DialogProps {
  readonly batch: Batch<Row>;
  /** Rows of a lower rank are deleted first. */
  readonly rank?: (row: Row) => number;
  /** Sends the deletion. Only a permanent one has a reply. */
  readonly remove: (row: Row, query: { readonly permanent?: true }) => Promise<ApiPurged>;
  /** Requests the running images that the deletion would take. */
  readonly findInUse: (row: Row, isPermanent: boolean) => Promise<ApiInUse>[];
  /** Returns true if the row includes what holds the blob. A batch of one row does not need it. */
  readonly includes?: (row: Row, blob: ApiHeldBlob) => boolean;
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
  const { title, batch, rank, remove, includes, success, undoOf, undoNote, onDeleted, onClose } =
    props;
  const t = useText();
  const common = useCommonText();
  const { can } = useProject();
  const period = usePeriod();
  const [isPermanent, setPermanent] = useState(false);
  const isKept = Boolean(period.data?.retention_seconds) && !isPermanent;
  const submit = async (): Promise<void> => {
    const purges: ApiPurged[] = [];
    const removeRow = async (row: Row): Promise<void> => {
      if (isPermanent) purges.push(await remove(row, { permanent: true }));
      else await remove(row, {});
    };
    const explain = (error: unknown): never => {
      const isUnanswered = error instanceof ApiError && [0, 502, 504].includes(error.status);
      throw isUnanswered ? new Error(t("mayBeDeleting")) : error;
    };
    const deleted = await batch.run((row) => removeRow(row).catch(explain), rank);
    await onDeleted?.(deleted);
    const count = deleted.length;
    const undos = deleted.flatMap((row) => undoOf(row) ?? []);
    const isGone = (blob: ApiHeldBlob): boolean =>
      deleted.slice(1).some((row) => includes?.(row, blob));
    if (isPermanent) reportPurges(purges, isGone);
    else if (isKept && undos.length > 0) offerUndo(success(count), undoAll(undos));
    else notify(success(count), "green");
  };
  return (
    <InUseDialog
      findInUse={() => batch.rows.flatMap((row) => props.findInUse(row, isPermanent))}
      scope={String(isPermanent)}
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
    </InUseDialog>
  );
}
