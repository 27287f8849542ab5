// Deletes a project. If it has repositories, the user must type its name.

import { Alert, Button, Stack, Text, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useJson } from "../../api/queries.ts";
import { ifUnchanged } from "../../api/records.ts";
import { useProject, useSession } from "../../api/session.ts";
import { Section } from "../../components/page.tsx";
import { batchOf } from "../../components/selection.ts";
import { useFormats } from "../../components/values.tsx";
import { DeletionDialog } from "../undo/deletion-dialog.tsx";
import { useText as useUndoText } from "../undo/messages.ts";
import { restoreProject } from "../undo/outcomes.tsx";
import { useLeaveProject } from "./leave-project.ts";
import { useText } from "./messages.ts";

export function DeleteSection(): ReactNode {
  const t = useText();
  const [isAsking, setAsking] = useState(false);
  if (!useProject().can("project:delete")) return null;
  return (
    <Section
      title={t("deleteProject")}
      actions={
        <Button color="red.9" onClick={() => setAsking(true)}>
          {t("deleteProject")}
        </Button>
      }
    >
      <Text size="sm">{t("deleteHint")}</Text>
      {isAsking && <DeleteDialog onClose={() => setAsking(false)} />}
    </Section>
  );
}

function DeleteDialog({ onClose }: { onClose: () => void }): ReactNode {
  const t = useText();
  const undoText = useUndoText();
  const { bytes } = useFormats();
  const { isAdmin } = useSession();
  const { name, project_id: id } = useProject().project;
  const leave = useLeaveProject();
  const params = { project: name };
  const summary = useJson("GET /projects/:project/summary", { params }).data;
  const obstacle = useJson("GET /projects/:project/_deletable", {
    params,
    query: { recursive: true },
  }).data?.message;
  const count = summary?.repo_count ?? 0;
  const [typed, setTyped] = useState("");
  const isConfirmed = typed.trim() === name;
  return (
    <DeletionDialog
      title={t("deleteProject")}
      batch={batchOf(name)}
      // Without the typed name, the registry refuses if a repository has appeared meanwhile.
      remove={(_, query) =>
        ifUnchanged(
          "GET /projects/:project",
          {
            params,
            shown: { repositories: count },
            part: ({ repo_count = 0 }) => ({ repositories: repo_count }),
          },
          (headers, { repositories }) =>
            send("DELETE /projects/:project", {
              params,
              query: { recursive: isConfirmed, repo_count: repositories, ...query },
              headers,
            }),
        )
      }
      findInUse={(_, isPermanent) => [
        send("GET /projects/:project/in-use", { params }),
        ...(isPermanent ? [send("GET /projects/:project/trash/in-use", { params })] : []),
      ]}
      isDisabled={obstacle !== undefined || (count > 0 && !isConfirmed)}
      success={() => t("projectDeleted")}
      undoOf={() => (isAdmin ? () => restoreProject(id) : null)}
      undoNote={undoText("projectRestoreHint")}
      onDeleted={leave}
      onClose={onClose}
    >
      <Stack gap="sm">
        {t("deleteProjectWarning", { name })}
        {count > 0 && (
          <b>
            {t("deleteContents", { count })}{" "}
            {summary?.quota && t("contentsSize", { size: bytes(summary.quota.used.storage) })}
          </b>
        )}
        {obstacle !== undefined && (
          <Alert color="red">{t("deleteBlocked", { reason: obstacle })}</Alert>
        )}
        {count > 0 && obstacle === undefined && (
          <TextInput
            data-autofocus
            label={t("typeName", { name })}
            maxLength={300}
            autoCapitalize="none"
            autoComplete="off"
            spellCheck={false}
            value={typed}
            onChange={(event) => setTyped(event.currentTarget.value)}
          />
        )}
      </Stack>
    </DeletionDialog>
  );
}
