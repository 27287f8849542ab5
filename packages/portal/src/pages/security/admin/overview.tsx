// The security overview: totals, findings by severity, and the most dangerous images and CVEs.

import { Anchor, Button, Group, Paper, Progress, SimpleGrid, Stack, Text } from "@mantine/core";
import type { ApiDangerousCve, ApiSecuritySummary } from "@sampan/registry/schema";
import { ScanSearch, SearchX } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { noSessionRenewal } from "../../../api/client.ts";
import { useJson } from "../../../api/queries.ts";
import { useRefresh } from "../../../components/clock.ts";
import { type Column, LocalTable } from "../../../components/data-table.tsx";
import { useListState } from "../../../components/list-state.ts";
import { Section, Stat } from "../../../components/page.tsx";
import { EmptyState, Loaded } from "../../../components/states.tsx";
import { Toolbar } from "../../../components/toolbar.tsx";
import { SeverityIcon, useFormats } from "../../../components/values.tsx";
import { useRunningText } from "../../running/messages.ts";
import { useRunningColumn } from "../../running/running-column.tsx";
import { RunningFilter, RunningGaps, runningIn } from "../../running/running-filter.tsx";
import { useAdminText } from "../admin-messages.ts";
import { useArtifactText } from "../artifact-messages.ts";
import { type FindingSeverity, nonZeroCounts } from "../findings/findings.ts";
import { searchLink } from "../findings/search-link.ts";
import {
  colorOf,
  FindingSeverityBadge,
  SeverityBadges,
  useSeverityName,
} from "../findings/severity.tsx";
import { ImageLink } from "./image-link.tsx";

type DangerousImage = NonNullable<ApiSecuritySummary["dangerous_artifacts"]>[number];

export function OverviewPage(): ReactNode {
  const t = useAdminText();
  const list = useListState();
  const running = runningIn(list);
  const summary = useJson("GET /security/summary", {
    query: { with_dangerous_cve: true, with_dangerous_artifact: true, running },
    headers: noSessionRenewal,
  });
  useRefresh(summary);
  const empty = (
    <Paper withBorder>
      <EmptyState icon={ScanSearch} title={t("nothingScanned")} hint={t("nothingScannedHint")}>
        <Button component={Link} to="/admin/security/scanning">
          {t("scanAll")}
        </Button>
      </EmptyState>
    </Paper>
  );
  return (
    <>
      <Toolbar>
        <RunningFilter list={list} />
      </Toolbar>
      <RunningGaps list={list} />
      <Loaded query={summary}>
        {(data) => (data.scanned_cnt === 0 && !running ? empty : <Overview summary={data} />)}
      </Loaded>
    </>
  );
}

/** The search keeps the overview's filter. */
function useSearchLink(): typeof searchLink {
  const running = runningIn(useListState());
  return (filters) => searchLink(running ? { ...filters, running: "true" } : filters);
}

function Overview({ summary }: { summary: ApiSecuritySummary }): ReactNode {
  const t = useAdminText();
  const artifactText = useArtifactText();
  const runningText = useRunningText();
  const isRunning = runningIn(useListState());
  const runningColumn = useRunningColumn(isRunning && summary.dangerous_artifacts);
  const linkTo = useSearchLink();
  const { number } = useFormats();
  const total = number(summary.total_artifact);
  const percent = Math.round((100 * summary.fixable_cnt) / Math.max(1, summary.total_vuls));
  const empty = <EmptyState icon={SearchX} title={t("nothingFound")} />;
  const imageColumns: (Column<DangerousImage> | false)[] = [
    {
      title: t("image"),
      cell: (row) => <ImageLink repository={row.repository_name} digest={row.digest} />,
    },
    {
      title: t("findings"),
      cell: (row) => (
        <SeverityBadges
          isCompact
          counts={{ Critical: row.critical_cnt, High: row.high_cnt, Medium: row.medium_cnt }}
        />
      ),
    },
    runningColumn,
  ];
  const cveColumns: Column<ApiDangerousCve>[] = [
    {
      title: artifactText("vulnerability"),
      cell: (row) => (
        <>
          <Anchor component={Link} to={linkTo({ search: row.cve_id })} fw={500} title={row.desc}>
            {row.cve_id}
          </Anchor>
          <Text size="xs" c="dimmed" lineClamp={1} className="wrap-anywhere">
            {row.package} {row.version}
          </Text>
        </>
      ),
    },
    {
      title: artifactText("severity"),
      cell: (row) => <FindingSeverityBadge severity={row.severity} />,
    },
    {
      title: artifactText("score"),
      align: "right",
      cell: (row) => (row.cvss_score_v3 ? row.cvss_score_v3.toFixed(1) : "—"),
    },
  ];
  return (
    <Stack gap="lg">
      <SimpleGrid cols={{ base: 2, md: 4 }}>
        <Stat label={t("findings")} value={number(summary.total_vuls)} hint={t("findingsHint")} />
        <Stat
          label={t("fixable")}
          value={number(summary.fixable_cnt)}
          hint={t("fixableHint", { percent })}
        />
        <Stat
          label={t("scanned")}
          value={number(summary.scanned_cnt)}
          hint={isRunning ? runningText("ofRunning", { total }) : t("scannedHint", { total })}
        />
        <Stat
          label={t("notCovered")}
          value={number(summary.not_covered_cnt ?? 0)}
          hint={t("notCoveredHint")}
        />
      </SimpleGrid>
      {summary.total_vuls > 0 && <SeverityChart summary={summary} />}
      <SimpleGrid cols={{ base: 1, md: 2 }}>
        <Section bare title={t("dangerousImages")}>
          <LocalTable
            label={t("dangerousImages")}
            columns={imageColumns}
            rows={summary.dangerous_artifacts ?? []}
            rowKey={(row) => `${row.repository_name}@${row.digest}`}
            empty={empty}
          />
        </Section>
        <Section bare title={t("dangerousCves")}>
          <LocalTable
            label={t("dangerousCves")}
            columns={cveColumns}
            rows={summary.dangerous_cves ?? []}
            rowKey={(row) => `${row.cve_id} ${row.package} ${row.version}`}
            empty={empty}
          />
        </Section>
      </SimpleGrid>
    </Stack>
  );
}

/** The two grey severities need different shades in a chart. */
function shadeOf(severity: FindingSeverity): string {
  return `${colorOf(severity)}.${severity === "Negligible" ? 4 : 6}`;
}

function SeverityChart({ summary }: { summary: ApiSecuritySummary }): ReactNode {
  const t = useAdminText();
  const nameOf = useSeverityName();
  const linkTo = useSearchLink();
  const { number } = useFormats();
  const counts = nonZeroCounts({
    Critical: summary.critical_cnt,
    High: summary.high_cnt,
    Medium: summary.medium_cnt,
    Low: summary.low_cnt,
    Negligible: summary.none_cnt,
    Unknown: summary.unknown_cnt,
  });
  const largest = Math.max(...counts.map(([, count]) => count));
  return (
    <Section title={t("bySeverity")}>
      <Stack gap="xs" fz="sm">
        {counts.map(([severity, count]) => (
          <Group key={severity} wrap="nowrap" gap="xs">
            <SeverityIcon severity={severity} />
            <Anchor component={Link} to={linkTo({ severity })} w={76}>
              {nameOf(severity)}
            </Anchor>
            <Progress
              aria-hidden
              flex={1}
              size={10}
              color={shadeOf(severity)}
              value={(100 * count) / largest}
            />
            <Text inherit fw={600} miw={48} ta="right">
              {number(count)}
            </Text>
          </Group>
        ))}
      </Stack>
    </Section>
  );
}
