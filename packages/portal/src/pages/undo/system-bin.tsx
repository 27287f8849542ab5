// For administrators: the size of all recycle bins, and the deleted projects.

import { Button, Group, Menu, Stack, Text, TextInput } from "@mantine/core";
import type { ApiDeletedProject, ApiRestoredProject } from "@sampan/registry/schema";
import { FolderOpen, Trash2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { FormDialog } from "../../components/dialogs.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader, Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu } from "../../components/toolbar.tsx";
import { Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { BinFigures } from "./figures.tsx";
import { InUseDialog } from "./in-use.tsx";
import { useText } from "./messages.ts";
import { reportPurge } from "./outcomes.tsx";
import { TurnOnSuggestion } from "./period.tsx";
import { RestoreJobDialog, RestoreJobs } from "./restore-jobs.tsx";

export function SystemBin(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  const projects = usePage("GET /trash/projects", { query: list.query });
  const [restoring, setRestoring] = useState<ApiDeletedProject | null>(null);
  const [purging, setPurging] = useState<ApiDeletedProject | null>(null);
  const actions = (project: ApiDeletedProject): ReactNode => (
    <Group gap={4} justify="flex-end" wrap="nowrap">
      <Button variant="default" size="compact-sm" onClick={() => setRestoring(project)}>
        {t("restore")}
      </Button>
      <RowMenu name={project.name}>
        <Menu.Item
          color="red"
          leftSection={<Trash2 size={15} />}
          onClick={() => setPurging(project)}
        >
          {t("purge")}
        </Menu.Item>
      </RowMenu>
    </Group>
  );
  const columns: Column<ApiDeletedProject>[] = [
    {
      title: common("name"),
      cell: ({ name }) => (
        <Text inherit fw={600} className="wrap-anywhere">
          {name}
        </Text>
      ),
    },
    { title: t("deletedBy"), visibleFrom: "sm", cell: (project) => project.deleted_by },
    {
      title: t("deletedAt"),
      visibleFrom: "sm",
      cell: (project) => <Time value={project.deletion_time} />,
    },
    { title: t("expires"), cell: (project) => <Time value={project.expiry_time} /> },
    { title: common("actions"), align: "right", cell: actions },
  ];
  return (
    <>
      <PageHeader title={t("bin")} description={t("systemBinHint")} />
      <TurnOnSuggestion />
      <BinFigures />
      <Stack gap="lg">
        <Section bare title={t("deletedProjects")}>
          <DataTable
            label={t("deletedProjects")}
            query={projects}
            list={list}
            columns={columns}
            rowKey={(project) => project.project_id}
            empty={<EmptyState icon={FolderOpen} title={t("noDeletedProjects")} />}
          />
        </Section>
        <RestoreJobs />
      </Stack>
      {restoring && <RestoreProjectDialog project={restoring} onClose={() => setRestoring(null)} />}
      {purging && (
        <InUseDialog
          findInUse={() => [
            send("GET /trash/projects/:id/in-use", { params: { id: purging.project_id } }),
          ]}
          title={t("purge")}
          submitLabel={t("purge")}
          submit={() =>
            send("DELETE /trash/projects/:id", { params: { id: purging.project_id } }).then(
              reportPurge,
            )
          }
          onClose={() => setPurging(null)}
        >
          {t("purgeProjectWarning", { name: purging.name })} {t("cannotUndo")}
        </InUseDialog>
      )}
    </>
  );
}

function RestoreProjectDialog({
  project,
  onClose,
}: {
  project: ApiDeletedProject;
  onClose: () => void;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const [name, setName] = useState(project.name_taken ? `${project.name}-restored` : project.name);
  const [restored, setRestored] = useState<ApiRestoredProject | null>(null);
  if (restored !== null)
    return <RestoreJobDialog id={restored.job.id} warnings={restored.warnings} onClose={onClose} />;
  const body = { name: name.trim() };
  return (
    <FormDialog
      title={t("restoreNamed", { name: project.name })}
      submitLabel={t("restore")}
      validate={() => body.name !== ""}
      submit={() =>
        send("POST /trash/projects/:id/restore", { params: { id: project.project_id }, body })
      }
      onDone={setRestored}
      onClose={onClose}
    >
      <Text size="sm">{t("restoredParts")}</Text>
      <TextInput
        data-autofocus
        label={common("name")}
        description={project.name_taken && t("nameTaken", { name: project.name })}
        maxLength={255}
        autoCapitalize="none"
        error={body.name === "" && common("required")}
        value={name}
        onChange={(event) => setName(event.currentTarget.value)}
      />
    </FormDialog>
  );
}
