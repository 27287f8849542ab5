// Exports the vulnerabilities of one project as CSV: starts the job, follows it and saves the file.

import { Alert, Autocomplete, Button, Group, Loader, Text, TextInput } from "@mantine/core";
import { isNotEmpty, useForm } from "@mantine/form";
import { useDebouncedValue } from "@mantine/hooks";
import { type ApiScanExportRequest, scanExportDataType } from "@sampan/registry/schema";
import { Download } from "lucide-react";
import { type ReactNode, useState } from "react";
import { request, send } from "../../../api/client.ts";
import { useAction, useJson, usePage } from "../../../api/queries.ts";
import { Dialog, FormDialog } from "../../../components/dialogs.tsx";
import { Loaded } from "../../../components/states.tsx";
import { isUnfinished } from "../../../components/values.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { useAdminText } from "../admin-messages.ts";
import { download } from "../download.ts";

export interface ExportProps {
  /** Without it, the dialog asks for the project. */
  readonly project?: string;
  /** The initial value of the CVE filter. */
  readonly cveIds?: string;
}

export function ExportButton(props: ExportProps): ReactNode {
  const t = useAdminText();
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button variant="default" leftSection={<Download size={15} />} onClick={() => setOpen(true)}>
        {t("exportCsv")}
      </Button>
      {isOpen && <ExportDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

/** The API takes patterns that are separated by commas alone. */
function patternsOf(text: string): string {
  return text
    .split(/[\s,，]+/)
    .filter(Boolean)
    .join(",");
}

function ExportDialog({
  project,
  cveIds = "",
  onClose,
}: ExportProps & { onClose: () => void }): ReactNode {
  const t = useAdminText();
  const common = useCommonText();
  const [started, setStarted] = useState<number | null>(null);
  const form = useForm({
    initialValues: { project: project ?? "", repositories: "", tags: "", cveIds },
    validate: { project: isNotEmpty(common("required")) },
  });
  const name = form.values.project.trim();
  const [typed] = useDebouncedValue(name, 250);
  const suggestions = usePage("GET /projects", {
    query: { name: typed, page_size: 8 },
    enabled: project === undefined,
  });
  const start = async (): Promise<number> => {
    const { project_id: id } = await send("GET /projects/:project", { params: { project: name } });
    const body: ApiScanExportRequest = {
      projects: [id],
      repositories: patternsOf(form.values.repositories),
      tags: patternsOf(form.values.tags),
      cveIds: patternsOf(form.values.cveIds).replace(/\bcve-/gi, "CVE-"),
    };
    const headers = { "X-Scan-Data-Type": scanExportDataType };
    return (await send("POST /export/cve", { body, headers })).id;
  };
  if (started !== null) {
    return (
      <Dialog title={t("exportCsv")} onClose={onClose}>
        <ExportProgress id={started} fileName={`${name}-vulnerabilities.csv`} />
      </Dialog>
    );
  }
  return (
    <FormDialog
      title={t("exportCsv")}
      submitLabel={t("export")}
      validate={() => !form.validate().hasErrors}
      submit={start}
      onDone={setStarted}
      onClose={onClose}
    >
      <Text size="sm" c="dimmed">
        {t("exportHint")}
      </Text>
      {project === undefined && (
        <Autocomplete
          label={t("project")}
          maxLength={255}
          data={suggestions.data?.rows.map((row) => row.name) ?? []}
          {...form.getInputProps("project")}
        />
      )}
      <TextInput
        label={t("repositories")}
        description={t("patternsHint")}
        placeholder="web, tools/**"
        maxLength={255}
        {...form.getInputProps("repositories")}
      />
      <TextInput
        label={t("tags")}
        placeholder="latest, v*"
        maxLength={255}
        {...form.getInputProps("tags")}
      />
      <TextInput
        label={t("cveIds")}
        placeholder="CVE-2024-*"
        maxLength={255}
        {...form.getInputProps("cveIds")}
      />
    </FormDialog>
  );
}

function ExportProgress({ id, fileName }: { id: number; fileName: string }): ReactNode {
  const t = useAdminText();
  const execution = useJson("GET /export/cve/execution/:execution", {
    params: { execution: id },
    pollWhile: ({ status }) => isUnfinished(status),
  });
  const save = useAction(() =>
    download(
      request("GET /export/cve/download/:execution", { params: { execution: id } }),
      fileName,
    ),
  );
  return (
    <Loaded query={execution}>
      {({ status, status_text: message, file_present: hasFile }) => {
        if (isUnfinished(status)) {
          return (
            <Group role="status">
              <Loader size="sm" />
              <Text size="sm">{t("exporting")}</Text>
            </Group>
          );
        }
        if (!hasFile)
          return (
            <Alert color="red" title={t("exportFailed")}>
              {message}
            </Alert>
          );
        return (
          <Group justify="space-between">
            <Text size="sm" role="status">
              {t(message.startsWith("No vulnerabilities") ? "exportEmpty" : "exportReady")}
            </Text>
            <Button
              leftSection={<Download size={15} />}
              loading={save.isPending}
              onClick={() => save.mutate()}
            >
              {t("download")}
            </Button>
          </Group>
        );
      }}
    </Loaded>
  );
}
