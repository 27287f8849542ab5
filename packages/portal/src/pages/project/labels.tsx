// The global labels, and the labels of a project.

import { Button, Menu } from "@mantine/core";
import type { ApiLabel } from "@sampan/registry/schema";
import { Plus, Tags } from "lucide-react";
import { type ReactNode, useState } from "react";
import { usePage } from "../../api/queries.ts";
import { deleteRecord } from "../../api/records.ts";
import { useCan, useProject } from "../../api/session.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { LabelBadge } from "../../components/label-badge.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { RowMenu, Toolbar } from "../../components/toolbar.tsx";
import { Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { LabelDialog, type LabelScope } from "./label-dialog.tsx";
import { useText } from "./messages.ts";

export function GlobalLabelsPage(): ReactNode {
  return <Labels scope={{ scope: "g" }} />;
}

export function ProjectLabelsPage(): ReactNode {
  return <Labels scope={{ scope: "p", project_id: useProject().project.project_id }} />;
}

function Labels({ scope }: { scope: LabelScope }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({ defaultSort: "name" });
  const labels = usePage("GET /labels", {
    query: { ...list.query, ...scope, name: list.search.trim().slice(0, 128) },
  });
  const [editing, setEditing] = useState<ApiLabel | "new" | null>(null);
  const [deleting, setDeleting] = useState<ApiLabel | null>(null);
  const can = useCan();
  const [canUpdate, canDelete] = [can("label:update"), can("label:delete")];
  const columns: (Column<ApiLabel> | false)[] = [
    { title: t("label"), sort: "name", cell: (label) => <LabelBadge label={label} /> },
    {
      title: common("description"),
      visibleFrom: "sm",
      cell: (label) => <span className="wrap-anywhere">{label.description}</span>,
    },
    {
      title: common("created"),
      sort: "creation_time",
      visibleFrom: "md",
      cell: (label) => <Time value={label.creation_time} />,
    },
    (canUpdate || canDelete) && {
      title: common("actions"),
      align: "right",
      cell: (label) => (
        <RowMenu name={label.name}>
          {canUpdate && <Menu.Item onClick={() => setEditing(label)}>{common("edit")}</Menu.Item>}
          {canDelete && (
            <Menu.Item color="red" onClick={() => setDeleting(label)}>
              {common("delete")}
            </Menu.Item>
          )}
        </RowMenu>
      ),
    },
  ];
  const isGlobal = scope.scope === "g";
  const create = can("label:create") && (
    <Button leftSection={<Plus size={16} />} onClick={() => setEditing("new")}>
      {t("newLabel")}
    </Button>
  );
  return (
    <>
      {isGlobal && (
        <PageHeader title={t("labels")} description={t("globalLabelsHint")} actions={create} />
      )}
      <Toolbar list={list} actions={!isGlobal && create} />
      <DataTable
        label={t("labels")}
        query={labels}
        list={list}
        columns={columns}
        rowKey={(label) => label.id}
        empty={<EmptyState icon={Tags} title={t("noLabels")} hint={t("noLabelsHint")} />}
      />
      {editing && (
        <LabelDialog
          label={editing === "new" ? null : editing}
          scope={scope}
          onClose={() => setEditing(null)}
        />
      )}
      {deleting && (
        <ConfirmDialog
          title={t("deleteLabel")}
          submitLabel={t("deleteLabel")}
          success={t("labelDeleted")}
          submit={() =>
            deleteRecord("DELETE /labels/:label", {
              params: { label: deleting.id },
              shown: deleting,
            })
          }
          onClose={() => setDeleting(null)}
        >
          {t("deleteLabelWarning", { name: deleting.name })}
        </ConfirmDialog>
      )}
    </>
  );
}
