// Adds tags to an artifact, and removes tags.

import { TextInput } from "@mantine/core";
import { artifactParams, artifactRoute } from "@sampan/registry/api";
import { type ReactNode, useRef, useState } from "react";
import { send } from "../../api/client.ts";
import { notify } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { InUseDialog } from "../undo/in-use.tsx";
import { restoreEntry, rollBack, type Undo, undoAll } from "../undo/outcomes.tsx";
import { usePeriod } from "../undo/period.tsx";
import { offerUndo } from "../undo/undo-offer.tsx";
import { parseTags, shortDigest } from "./artifact-facts.ts";
import type { ArtifactDialogProps } from "./artifact-queries.ts";
import type { BatchDialogProps, TagRow } from "./batches.ts";
import { useText } from "./messages.ts";

export function AddTagDialog({ repository, artifact, onClose }: ArtifactDialogProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const [text, setText] = useState("");
  const [error, setError] = useState<string | null>(null);
  // After a failure, the next attempt skips the tags that were added.
  const added = useRef(new Set<string>());
  const { tags, invalid } = parseTags(text);
  const validate = (): boolean => {
    if (invalid !== undefined) setError(t("invalidTag", { tag: invalid }));
    else if (tags.length === 0) setError(common("required"));
    return invalid === undefined && tags.length > 0;
  };
  const submit = async (): Promise<void> => {
    for (const name of tags.filter((tag) => !added.current.has(tag))) {
      const params = artifactParams(repository, artifact.digest);
      await send(`POST ${artifactRoute}/tags`, { params, body: { name } });
      added.current.add(name);
    }
  };
  return (
    <FormDialog
      title={t("addTag")}
      submitLabel={common("add")}
      success={t("tagsAdded", { count: tags.length })}
      validate={validate}
      submit={submit}
      onClose={onClose}
    >
      <TextInput
        data-autofocus
        label={t("tag")}
        description={t("addTagHint", { digest: shortDigest(artifact.digest) })}
        maxLength={1024}
        autoCapitalize="none"
        spellCheck={false}
        error={error}
        value={text}
        onChange={(event) => {
          setText(event.currentTarget.value);
          setError(null);
        }}
      />
    </FormDialog>
  );
}

export function RemoveTagDialog({
  repository,
  batch,
  onClose,
}: BatchDialogProps<TagRow>): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { project } = useProject();
  const hasBin = Boolean(usePeriod().data?.retention_seconds);
  // A rollback needs no recycle bin, but would leave the tag's entry in it.
  const undoOf =
    ({ name, artifact }: TagRow): Undo =>
    (report) =>
      hasBin
        ? restoreEntry(project.name, { repository, reference: name }, report)
        : rollBack(repository, name, { digest: artifact.digest, expected_digest: "" }, report);
  const namesOf = (rows: readonly TagRow[]): string => rows.map(({ name }) => name).join(", ");
  const submit = async (): Promise<void> => {
    const removed = await batch.run(({ name, artifact }) =>
      send(`DELETE ${artifactRoute}/tags/:tag`, {
        params: { ...artifactParams(repository, artifact.digest), tag: name },
      }),
    );
    const message = t("tagRemoved", { tag: namesOf(removed), count: removed.length });
    if (project.registry_id) notify(message, "green");
    else offerUndo(message, undoAll(removed.map(undoOf)));
  };
  const findIfUntagged = async ([digest, rows]: [string, TagRow[]]) => {
    const params = artifactParams(repository, digest);
    const inUse = await send(`GET ${artifactRoute}/in-use`, { params });
    if (inUse.total === 0) return null;
    const query = { page_size: 0 };
    const tags = (await send(`GET ${artifactRoute}/tags`, { params, query })) ?? [];
    return tags.every((tag) => rows.some(({ name }) => name === tag.name)) ? inUse : null;
  };
  const [first, second] = batch.rows;
  return (
    <InUseDialog
      findInUse={() =>
        [...Map.groupBy(batch.rows, ({ artifact }) => artifact.digest)].map(findIfUntagged)
      }
      title={t("removeTags", { count: batch.rows.length })}
      submitLabel={common("remove")}
      submit={submit}
      onDone={onClose}
      onClose={onClose}
    >
      {first && !second
        ? t("removeTagWarning", {
            name: `${repository}:${first.name}`,
            digest: shortDigest(first.artifact.digest),
          })
        : t("removeTagsWarning", { tags: namesOf(batch.rows) })}{" "}
      {!project.registry_id && t("removeTagUndo")}
    </InUseDialog>
  );
}
