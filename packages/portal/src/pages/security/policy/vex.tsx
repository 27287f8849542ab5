// Lists a project's VEX documents, and adds and removes them.

import { Button, List, Text } from "@mantine/core";
import { useForm } from "@mantine/form";
import { type ApiVexDocument, projectSetting } from "@sampan/registry/schema";
import { FileCheck, Plus } from "lucide-react";
import { type ReactNode, useState } from "react";
import { send } from "../../../api/client.ts";
import { usePage } from "../../../api/queries.ts";
import { useProject } from "../../../api/session.ts";
import { type Column, DataTable } from "../../../components/data-table.tsx";
import { Dialog, FormDialog } from "../../../components/dialogs.tsx";
import { useListState } from "../../../components/list-state.ts";
import { Section } from "../../../components/page.tsx";
import { EmptyState } from "../../../components/states.tsx";
import { Time } from "../../../components/values.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { FileTextarea } from "../file-textarea.tsx";
import { usePolicyText } from "../policy-messages.ts";
import { RemoveButton } from "../remove-button.tsx";

const documentBytesMax = 1024 * 1024;

export function VexDocuments(): ReactNode {
  const t = usePolicyText();
  const common = useCommonText();
  const { project, can } = useProject();
  const [isAdding, setAdding] = useState(false);
  const list = useListState();
  const params = { project: project.name };
  const documents = usePage("GET /projects/:project/vex", { params, query: list.query });
  const isIgnored =
    Boolean(documents.data?.total) && !projectSetting(project.metadata, "prevent_vul_vex");
  const columns: (Column<ApiVexDocument> | false)[] = [
    {
      title: t("document"),
      cell: (row) => <span className="wrap-anywhere">{row.document_id}</span>,
    },
    { title: t("author"), visibleFrom: "sm", cell: (row) => row.author },
    { title: t("statements"), align: "right", cell: (row) => row.statements },
    { title: t("addedBy"), visibleFrom: "md", cell: (row) => row.creator },
    { title: t("added"), visibleFrom: "sm", cell: (row) => <Time value={row.creation_time} /> },
    can("project:update") && {
      title: common("actions"),
      align: "right",
      cell: (row) => (
        <RemoveButton
          name={row.document_id}
          title={t("removeVex")}
          remove={() =>
            send("DELETE /projects/:project/vex/:document", {
              params: { ...params, document: row.id },
            })
          }
        >
          {t("removeVexHint", { name: row.document_id })}
        </RemoveButton>
      ),
    },
  ];
  return (
    <Section
      bare
      title={t("vex")}
      description={
        <>
          {t("vexHint")}
          {isIgnored && (
            <Text inherit c="orange">
              {t("vexOff")}
            </Text>
          )}
        </>
      }
      actions={
        can("project:update") && (
          <Button
            variant="default"
            leftSection={<Plus size={16} />}
            onClick={() => setAdding(true)}
          >
            {t("addVex")}
          </Button>
        )
      }
    >
      <DataTable
        label={t("vex")}
        query={documents}
        list={list}
        columns={columns}
        rowKey={(row) => row.id}
        empty={<EmptyState icon={FileCheck} title={t("noVex")} />}
      />
      {isAdding && <AddVexDialog project={project.name} onClose={() => setAdding(false)} />}
    </Section>
  );
}

function AddVexDialog({ project, onClose }: { project: string; onClose: () => void }): ReactNode {
  const t = usePolicyText();
  const common = useCommonText();
  const [warnings, setWarnings] = useState<readonly string[]>([]);
  const form = useForm({
    initialValues: { text: "" },
    validate: { text: (text) => (isJsonObject(text) ? null : t("invalidJson")) },
  });
  const add = async () =>
    send("POST /projects/:project/vex", {
      params: { project },
      body: JSON.parse(form.values.text),
    });
  if (warnings.length > 0) {
    return (
      <Dialog title={t("vexWarnings")} size="lg" onClose={onClose}>
        <List size="sm" className="wrap-anywhere">
          {[...new Set(warnings)].map((warning) => (
            <List.Item key={warning}>{warning}</List.Item>
          ))}
        </List>
      </Dialog>
    );
  }
  return (
    <FormDialog
      title={t("addVex")}
      size="lg"
      submitLabel={common("add")}
      success={t("vexAdded")}
      validate={() => !form.validate().hasErrors}
      submit={add}
      onDone={(added) => (added.warnings?.length ? setWarnings(added.warnings) : onClose())}
      onClose={onClose}
    >
      <FileTextarea
        label={t("document")}
        description={t("documentHint")}
        rows={12}
        bytesMax={documentBytesMax}
        {...form.getInputProps("text")}
      />
    </FormDialog>
  );
}

function isJsonObject(text: string): boolean {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null && !Array.isArray(value);
  } catch {
    return false;
  }
}
