// Selects rows in the lists of tags and artifacts, and offers the actions on them.

import { Button } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import type { UseQueryResult } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { notify, type Page, useAction } from "../../api/queries.ts";
import { useSelection } from "../../components/selection.ts";
import { useAllowedActions } from "./artifact-actions.tsx";
import { isScannable, shortDigest } from "./artifact-facts.ts";
import { isBeingScanned } from "./artifact-queries.ts";
import { type ArtifactRow, artifactOf, artifactsIn, tagsIn } from "./batches.ts";
import { CopyDialog } from "./copy-dialog.tsx";
import { DeleteManyDialog } from "./delete-dialog.tsx";
import { LabelsDialog } from "./labels-dialog.tsx";
import { useText } from "./messages.ts";
import { RemoveTagDialog } from "./tag-dialogs.tsx";

type DialogName = "labels" | "copy" | "removeTag" | "delete";

/** Returns the props for the table, and the open dialog. */
export function useArtifactSelection<Row extends ArtifactRow>(
  repository: string,
  query: UseQueryResult<Page<Row>>,
) {
  const t = useText();
  const allowed = useAllowedActions();
  const nameOf = (row: ArtifactRow): string =>
    "artifact" in row ? row.name : shortDigest(row.digest);
  // A tag that has moved is no longer what the user selected.
  const selection = useSelection<Row>(query, {
    nameOf,
    keyOf: (row) => `${nameOf(row)}@${artifactOf(row).digest}`,
  });
  const artifacts = artifactsIn(selection);
  const tags = tagsIn(selection);
  const [open, setOpen] = useState<DialogName | null>(null);
  if (open !== null && selection.rows.length === 0) setOpen(null);
  const scan = useAction(
    async () => {
      const started = await artifacts.run(async (artifact) => {
        if (!isBeingScanned(artifact))
          await send(`POST ${artifactRoute}/scan`, {
            params: artifactParams(repository, artifact.digest),
          });
      });
      notify(t("scanStarted", { count: started.length }), "green");
    },
    { showsError: true },
  );
  const opener = (name: DialogName, label: string, color?: string): ReactNode =>
    allowed[name] && (
      <Button
        variant="default"
        size="xs"
        c={color}
        disabled={scan.isPending}
        onClick={() => setOpen(name)}
      >
        {label}
      </Button>
    );
  const actions = (
    <>
      {allowed.scan && artifacts.rows.some(isScannable) && (
        <Button variant="default" size="xs" loading={scan.isPending} onClick={() => scan.mutate()}>
          {t("scan")}
        </Button>
      )}
      {opener("labels", t("editLabels"))}
      {opener("copy", t("copySelected"))}
      {tags.rows.length > 0 &&
        opener("removeTag", t("removeTags", { count: tags.rows.length }), "red")}
      {opener("delete", t("deleteArtifacts", { count: artifacts.rows.length }), "red")}
    </>
  );
  const shared = { repository, batch: artifacts, onClose: () => setOpen(null) };
  const dialogs = {
    labels: <LabelsDialog {...shared} />,
    copy: <CopyDialog {...shared} batch={selection} />,
    removeTag: <RemoveTagDialog {...shared} batch={tags} />,
    delete: <DeleteManyDialog {...shared} />,
  };
  return {
    table: Object.values(allowed).includes(true) ? { selection, actions } : {},
    dialog: open && dialogs[open],
  };
}
