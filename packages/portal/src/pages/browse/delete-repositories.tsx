// Asks before deleting repositories, and states what that frees.

import { List } from "@mantine/core";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import type { ApiRepository } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { flushSync } from "react-dom";
import { send } from "../../api/client.ts";
import { keyOf, queryClient } from "../../api/queries.ts";
import { ifUnchanged } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import type { Batch } from "../../components/selection.ts";
import { DeletionDialog } from "../undo/deletion-dialog.tsx";
import { restoreRepository } from "../undo/outcomes.tsx";
import { useText } from "./messages.ts";
import { FreedNote } from "./repository-size.tsx";

export function DeleteRepositoriesDialog({
  batch,
  onClose,
}: {
  batch: Batch<ApiRepository>;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const list = keyOf("GET /projects/:project/repositories", { project: useProject().project.name });
  const count = batch.rows.length;
  // The rows must be gone before the sizes are reloaded, which would fail with 404.
  const forget = async (deleted: readonly ApiRepository[]): Promise<void> => {
    await queryClient.refetchQueries({ queryKey: [list], type: "active" });
    flushSync(onClose);
    for (const { name } of deleted)
      queryClient.removeQueries({
        queryKey: [keyOf(`GET ${repositoryRoute}/size`, repositoryParams(name))],
      });
  };
  return (
    <DeletionDialog
      title={t("deleteRepository", { count })}
      batch={batch}
      remove={(row, query) => {
        const params = repositoryParams(row.name);
        const part = ({ artifact_count }: ApiRepository) => ({ artifacts: artifact_count });
        return ifUnchanged(
          `GET ${repositoryRoute}`,
          { params, shown: part(row), part },
          (headers, { artifacts }) =>
            send(`DELETE ${repositoryRoute}`, {
              params,
              query: { ...query, artifact_count: artifacts },
              headers,
            }),
        );
      }}
      findInUse={({ name }, isPermanent) => {
        const { project } = repositoryParams(name);
        const inBin = {
          params: { project },
          query: { repository: name.slice(name.indexOf("/") + 1) },
        };
        return [
          send(`GET ${repositoryRoute}/in-use`, { params: repositoryParams(name) }),
          ...(isPermanent ? [send("GET /projects/:project/trash/in-use", inBin)] : []),
        ];
      }}
      includes={({ name }, blob) => blob.repository === name}
      undoOf={({ name, artifact_count }) =>
        artifact_count > 0 ? (report) => restoreRepository(name, report) : null
      }
      undoNote={batch.rows.some((row) => row.artifact_count === 0) ? t("emptyNotKept") : undefined}
      success={(count) => t("repositoryDeleted", { count })}
      onDeleted={forget}
      onClose={onClose}
    >
      {t("deleteWarning")}
      <List size="sm" mt={6}>
        {batch.rows.map(({ name, artifact_count: count }) => (
          <List.Item key={name}>{t("withArtifacts", { name, count })}</List.Item>
        ))}
      </List>
      <FreedNote names={batch.rows.map(({ name }) => name)} />
    </DeletionDialog>
  );
}
