// The Markdown description of a repository, and its editor.

import { Button, Group, Paper, SegmentedControl, Text, Textarea } from "@mantine/core";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import type { ApiRepository } from "@sampan/registry/schema";
import { FileText, Pencil } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useShown } from "../../api/edits.ts";
import { saveFields } from "../../api/records.ts";
import { useProject } from "../../api/session.ts";
import { FormDialog } from "../../components/dialogs.tsx";
import { Markdown } from "../../components/markdown.tsx";
import { EmptyState } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

const lengthMax = 65_536;

interface Props {
  readonly repository: ApiRepository;
}

export function RepositoryDescription({ repository }: Props): ReactNode {
  const t = useText();
  const { can } = useProject();
  const [isEditing, setEditing] = useState(false);
  const edit = can("repository:update") && (
    <Button variant="default" leftSection={<Pencil size={15} />} onClick={() => setEditing(true)}>
      {t("editDescription")}
    </Button>
  );
  return (
    <>
      {repository.description ? (
        <>
          {edit && (
            <Group justify="flex-end" mb="sm">
              {edit}
            </Group>
          )}
          <Paper withBorder p="lg">
            <Markdown text={repository.description} />
          </Paper>
        </>
      ) : (
        <Paper withBorder>
          <EmptyState icon={FileText} title={t("noDescription")} hint={edit && t("describeHint")}>
            {edit}
          </EmptyState>
        </Paper>
      )}
      {isEditing && <Editor repository={repository} onClose={() => setEditing(false)} />}
    </>
  );
}

function Editor({ repository, onClose }: Props & { readonly onClose: () => void }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const [description, setDescription] = useState(repository.description ?? "");
  const shown = useShown(repository);
  const [mode, setMode] = useState("write");
  return (
    <FormDialog
      size="xl"
      title={t("editDescription")}
      submitLabel={common("save")}
      success={common("saved")}
      submit={() =>
        saveFields(`PUT ${repositoryRoute}`, {
          shown,
          params: repositoryParams(repository.name),
          body: { description },
        })
      }
      onClose={onClose}
    >
      <SegmentedControl
        w="fit-content"
        value={mode}
        onChange={setMode}
        data={[
          { value: "write", label: t("write") },
          { value: "preview", label: t("preview") },
        ]}
      />
      {mode === "write" ? (
        <Textarea
          data-autofocus
          aria-label={t("description")}
          rows={16}
          resize="vertical"
          maxLength={lengthMax}
          styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
          value={description}
          onChange={(event) => setDescription(event.currentTarget.value)}
        />
      ) : (
        <Paper withBorder p="md" mih={360}>
          <Markdown text={description} />
        </Paper>
      )}
      <Text size="xs" c="dimmed">
        {t("markdownHint")}
      </Text>
    </FormDialog>
  );
}
