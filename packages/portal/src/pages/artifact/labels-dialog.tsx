// Chooses the labels of artifacts. A label that the user leaves alone stays as it is on each of them.

import { Checkbox, Group, Stack, Text } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import { type ReactNode, useState } from "react";
import { ApiError, send } from "../../api/client.ts";
import { useProject } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { LabelBadge } from "../../components/label-badge.tsx";
import { ErrorAlert, LoadingState } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useAvailableLabels } from "./artifact-queries.ts";
import type { BatchDialogProps } from "./batches.ts";
import { useText } from "./messages.ts";

export function LabelsDialog({ repository, batch, onClose }: BatchDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { labels, isLoading, error } = useAvailableLabels();
  const [changes, setChanges] = useState<ReadonlyMap<number, boolean>>(new Map());
  const holders = (id: number): number =>
    batch.rows.filter((row) => row.labels?.some((label) => label.id === id)).length;
  const { can } = useProject();
  const mayChange = (id: number): boolean =>
    (holders(id) < batch.rows.length && can("artifact-label:create")) ||
    (holders(id) > 0 && can("artifact-label:delete"));
  const submit = () =>
    batch.run(async ({ digest, labels: own }) => {
      const params = artifactParams(repository, digest);
      // Removals come first, because an artifact has a limited number of labels.
      for (const [id, isWanted] of [...changes].sort(([, a], [, b]) => Number(a) - Number(b))) {
        if (isWanted === Boolean(own?.some((label) => label.id === id))) continue;
        const sent = isWanted
          ? send(`POST ${artifactRoute}/labels`, { params, body: { id } })
          : send(`DELETE ${artifactRoute}/labels/:label`, { params: { ...params, label: id } });
        // An earlier attempt or another user may have made the change.
        await sent.catch((error: unknown) => {
          if (!(error instanceof ApiError && error.status === (isWanted ? 409 : 404))) throw error;
        });
      }
    });
  return (
    <FormDialog
      title={t("editLabels")}
      submitLabel={common("save")}
      success={common("saved")}
      submit={submit}
      onDone={onClose}
      onClose={onClose}
    >
      <ErrorAlert error={error} />
      {isLoading && <LoadingState />}
      {!isLoading && error === null && labels.length === 0 && (
        <Text size="sm">{t("noLabelsHint")}</Text>
      )}
      <Stack gap="sm" role="group" aria-label={t("labels")}>
        {labels.map((label) => (
          <Checkbox
            key={label.id}
            disabled={!mayChange(label.id)}
            checked={changes.get(label.id) ?? holders(label.id) === batch.rows.length}
            indeterminate={
              !changes.has(label.id) && ![0, batch.rows.length].includes(holders(label.id))
            }
            onChange={(event) =>
              setChanges(new Map(changes).set(label.id, event.currentTarget.checked))
            }
            label={
              <Group gap="xs">
                <LabelBadge label={label} />
                <Text span size="xs" c="dimmed" className="wrap-anywhere">
                  {label.description}
                </Text>
              </Group>
            }
          />
        ))}
      </Stack>
    </FormDialog>
  );
}
