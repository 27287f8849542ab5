// Saves an image's whole report, whatever the table's filters are.

import { Button, Menu } from "@mantine/core";
import { type ExportedReport, reportCsv } from "@sampan/registry/schema";
import { Download } from "lucide-react";
import type { ReactNode } from "react";
import { saveFile } from "../../../components/save-file.ts";
import { useArtifactText } from "../artifact-messages.ts";

export function ReportExport(image: ExportedReport): ReactNode {
  const t = useArtifactText();
  const { repository, digest, report } = image;
  const name = `${repository.replaceAll("/", "-")}-${digest.replace(/^\w+:/, "").slice(0, 12)}-vulnerabilities`;
  // Excel reads UTF-8 only after a byte order mark.
  const saveCsv = () => saveFile(`${name}.csv`, `\ufeff${reportCsv([image])}`);
  const saveJson = () =>
    saveFile(`${name}.json`, JSON.stringify({ repository, digest, ...report }, null, 2));
  return (
    <Menu position="bottom-end">
      <Menu.Target>
        <Button variant="default" leftSection={<Download size={16} />}>
          {t("exportReport")}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Item onClick={saveCsv}>{t("downloadAs", { format: "CSV" })}</Menu.Item>
        <Menu.Item onClick={saveJson}>{t("downloadAs", { format: "JSON" })}</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
