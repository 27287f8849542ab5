// The vulnerabilities tab of an artifact: the state of its scan, and the report.

import { Alert, List, Loader, Paper, Stack, Text } from "@mantine/core";
import { artifactRoute } from "@sampan/registry/api";
import type { ApiReport, ApiScanSummary } from "@sampan/registry/schema";
import { CircleAlert, ScanSearch, ShieldQuestion } from "lucide-react";
import type { ReactNode } from "react";
import { useJson } from "../../../api/queries.ts";
import { useProject } from "../../../api/session.ts";
import { Section } from "../../../components/page.tsx";
import { EmptyState, Loaded } from "../../../components/states.tsx";
import { isUnfinished, useFormats } from "../../../components/values.tsx";
import { type ArtifactProps, paramsOf } from "../../artifact/artifact-queries.ts";
import { useArtifactText } from "../artifact-messages.ts";
import { ScanControls } from "../scan-controls.tsx";
import { scanOf } from "./findings.ts";
import { FindingsTable } from "./findings-table.tsx";
import { ReportExport } from "./report-export.tsx";
import { SeverityBadges } from "./severity.tsx";

export function ArtifactVulnerabilities(props: ArtifactProps): ReactNode {
  const params = paramsOf(props);
  const current = useJson(`GET ${artifactRoute}`, {
    params,
    query: { with_scan_overview: true, with_tag: false, with_accessory: false },
    pollWhile: (artifact) => isUnfinished(scanOf(artifact)?.scan_status),
  });
  return (
    <Loaded query={current}>{(artifact) => <Scan image={props} scan={scanOf(artifact)} />}</Loaded>
  );
}

function Scan({
  image,
  scan,
}: {
  image: ArtifactProps;
  scan: ApiScanSummary | undefined;
}): ReactNode {
  const t = useArtifactText();
  const format = useFormats();
  const { can } = useProject();
  const controls = (
    <ScanControls
      params={paramsOf(image)}
      type="vulnerability"
      latest={scan}
      startLabel={t(scan ? "scanAgain" : "scan")}
    />
  );
  if (scan === undefined) {
    const hint = `${t("notScannedHint")} ${can("scan:create") ? "" : t("askMaintainer")}`;
    return (
      <Paper withBorder>
        <EmptyState icon={ScanSearch} title={t("notScanned")} hint={hint}>
          {controls}
        </EmptyState>
      </Paper>
    );
  }
  const { summary, scanner } = scan;
  const hasFindings = summary !== undefined && summary.total > 0;
  const origin =
    scanner &&
    t("scannedBy", {
      scanner: `${scanner.name} ${scanner.version}`,
      time: format.dateTime(new Date(scan.end_time ?? scan.start_time)),
    });
  return (
    <Section
      bare
      title={
        hasFindings
          ? t("totals", { count: summary.total, fixable: summary.fixable })
          : t("vulnerabilities")
      }
      description={
        <Stack gap={6}>
          {scan.scan_status === "Success" && origin}
          {hasFindings && <SeverityBadges counts={summary.summary} />}
        </Stack>
      }
      actions={controls}
    >
      <Stack>
        <ScanStatus scan={scan} />
        {/* The key makes the report load again when a scan ends. */}
        {summary && <Report key={scan.end_time} {...image} />}
      </Stack>
    </Section>
  );
}

function ScanStatus({ scan }: { scan: ApiScanSummary }): ReactNode {
  const t = useArtifactText();
  const status = scan.scan_status;
  if (status === "Success") return null;
  const previous = scan.summary && t("previousReport");
  if (isUnfinished(status)) {
    return (
      <Alert
        role="status"
        color="blue"
        icon={<Loader size={16} color="blue" />}
        title={t(status === "Running" ? "scanning" : "scanQueued")}
      >
        {t("runningHint")} {previous}
      </Alert>
    );
  }
  const isFailed = status === "Error";
  return (
    <Alert
      color={isFailed ? "red" : "gray"}
      icon={<CircleAlert size={18} />}
      title={t(isFailed ? "scanFailed" : "scanStopped")}
      className="wrap-anywhere"
    >
      <div>{scan.error}</div>
      {previous}
    </Alert>
  );
}

function Report(image: ArtifactProps): ReactNode {
  const t = useArtifactText();
  const reports = useJson(`GET ${artifactRoute}/additions/vulnerabilities`, {
    params: paramsOf(image),
  });
  return (
    <Loaded query={reports}>
      {(byType) => {
        const [report] = Object.values(byType);
        if (report === undefined) return null;
        const warnings = report.warnings.filter((line) => !report.coverage.reasons.includes(line));
        return (
          <>
            {!report.coverage.covered && (
              <Gaps title={t("notCoveredTitle")} lines={report.coverage.reasons} />
            )}
            {warnings.length > 0 && <Gaps title={t("skippedFiles")} lines={warnings} />}
            {report.examined && <Examined {...report.examined} />}
            <FindingsTable
              report={report}
              actions={
                <ReportExport
                  repository={image.repository}
                  digest={image.artifact.digest}
                  report={report}
                />
              }
            />
          </>
        );
      }}
    </Loaded>
  );
}

function Examined({ parts, notes }: NonNullable<ApiReport["examined"]>): ReactNode {
  const t = useArtifactText();
  if (parts.length === 0) return null;
  const counted = parts.map(({ name, packages }) => `${name} (${packages})`);
  return (
    <div className="wrap-anywhere">
      <Text size="sm">{t("coveredParts", { parts: counted.join(", ") })}</Text>
      <List size="sm" c="dimmed">
        {notes.map((note) => (
          <List.Item key={note}>{note}</List.Item>
        ))}
      </List>
    </div>
  );
}

function Gaps({ title, lines }: { title: string; lines: readonly string[] }): ReactNode {
  const t = useArtifactText();
  return (
    <Alert
      color="yellow"
      icon={<ShieldQuestion size={18} />}
      title={title}
      className="wrap-anywhere"
    >
      {t("notCoveredHint")}
      <List size="sm" mt={4}>
        {lines.map((line) => (
          <List.Item key={line}>{line}</List.Item>
        ))}
      </List>
    </Alert>
  );
}
