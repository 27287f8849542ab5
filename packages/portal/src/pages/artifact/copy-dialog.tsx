// Copies artifacts, or single tags, to another repository of this registry.

import { Autocomplete, Text, TextInput } from "@mantine/core";
import { useForm } from "@mantine/form";
import { useDebouncedValue } from "@mantine/hooks";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { notify, usePage } from "../../api/queries.ts";
import { useSession } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { contains } from "../../components/list-state.ts";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { isRepositoryName, shortDigest } from "./artifact-facts.ts";
import { nameInProject } from "./artifact-queries.ts";
import { type ArtifactRow, artifactOf, type BatchDialogProps, isTag } from "./batches.ts";
import { useText } from "./messages.ts";

/** No role, guest and limited guest. The server decides for a custom role. */
const readingRoles = [0, 3, 5];
const typingPauseMs = 250;

export function CopyDialog({
  repository,
  batch,
  onClose,
}: BatchDialogProps<ArtifactRow>): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { isAdmin } = useSession();
  const nameError = (name: string): string | null => {
    if (name.trim() === "") return common("required");
    return isRepositoryName(name.trim()) ? null : t("invalidName");
  };
  const targetOf = (values: { project: string; name: string }): string =>
    `${values.project.trim()}/${values.name.trim()}`;
  const form = useForm({
    initialValues: { project: "", name: nameInProject(repository) },
    validate: {
      project: (project) => (project.includes("/") ? t("invalidProject") : nameError(project)),
      name: (name, values) =>
        targetOf(values) === repository ? t("sameRepository") : nameError(name),
    },
  });
  const [typed] = useDebouncedValue(form.values.project, typingPauseMs);
  const projects = usePage("GET /projects", {
    query: { page_size: 100, q: contains("name", typed) },
  });
  const writable = projects.data?.rows.filter(
    ({ registry_id: upstream, virtual_members: members, current_user_role_id: role }) =>
      !upstream && !members && (isAdmin || !readingRoles.includes(role ?? 0)),
  );
  const target = targetOf(form.values);
  const tags = batch.rows.filter(isTag).map(({ name }) => name);
  const submit = async (): Promise<void> => {
    const copied = await batch.run(
      (row) =>
        send(`POST ${repositoryRoute}/artifacts`, {
          params: repositoryParams(target),
          query: {
            from: `${repository}@${artifactOf(row).digest}`,
            tag: isTag(row) ? row.name : undefined,
          },
        }),
      // Retention in the target depends on the order of the pushes.
      (row) => Date.parse(artifactOf(row).push_time),
    );
    notify(
      t(tags.length > 0 ? "tagsCopiedTo" : "copiedTo", { name: target, count: copied.length }),
      "green",
    );
  };
  const count = batch.rows.length;
  const [first] = batch.rows;
  const artifactHint = count > 1 ? "copyManyHint" : "copyHint";
  return (
    <FormDialog
      title={t("copyTo")}
      submitLabel={common("copy")}
      validate={() => !form.validate().hasErrors}
      submit={submit}
      onDone={onClose}
      onClose={onClose}
    >
      <Text size="sm" className="wrap-anywhere">
        {t(tags.length > 0 ? "copyTagsHint" : artifactHint, {
          count,
          digest: first ? shortDigest(artifactOf(first).digest) : "",
          tags: tags.join(", "),
        })}
      </Text>
      <Autocomplete
        label={t("project")}
        maxLength={255}
        data={writable?.map(({ name }) => name) ?? []}
        {...form.getInputProps("project")}
      />
      <TextInput
        label={t("repository")}
        description={t("copyRepositoryHint")}
        maxLength={255}
        {...form.getInputProps("name")}
      />
    </FormDialog>
  );
}
