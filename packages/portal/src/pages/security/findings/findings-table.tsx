// The findings of a vulnerability report, with filters and sorting.

import { ActionIcon, Anchor, Checkbox, Group, Text, Tooltip } from "@mantine/core";
import type { ApiReport, ApiReportItem } from "@sampan/registry/schema";
import { ListPlus, SearchX, ShieldCheck, ShieldQuestion } from "lucide-react";
import { type ReactNode, useMemo, useState } from "react";
import { useProject } from "../../../api/session.ts";
import { type Column, LocalTable } from "../../../components/data-table.tsx";
import { type ListState, useListState } from "../../../components/list-state.ts";
import { EmptyState } from "../../../components/states.tsx";
import { Toolbar } from "../../../components/toolbar.tsx";
import { useCommonText } from "../../../i18n/shared-messages.ts";
import { AllowFindingDialog } from "../allowlist/allow-finding-dialog.tsx";
import { useArtifactText } from "../artifact-messages.ts";
import { ExemptionBadge, FindingDialog } from "./finding-dialog.tsx";
import { scoreOf, selectFindings } from "./findings.ts";
import { FindingSeverityBadge, SeverityFilter } from "./severity.tsx";

/** A report may list one package version once for each path. */
function keyOf(item: ApiReportItem): string {
  return [item.id, item.package, item.version, item.package_path ?? ""].join(" ").trim();
}

export function FindingsTable({
  report,
  actions,
}: {
  report: ApiReport;
  actions: ReactNode;
}): ReactNode {
  const t = useArtifactText();
  const common = useCommonText();
  const { can } = useProject();
  const [allowing, setAllowing] = useState<string | null>(null);
  const list = useListState({ defaultSort: "-severity" });
  const all = report.vulnerabilities;
  const { search, sort, page } = list;
  const severity = list.get("severity");
  const isFixableOnly = list.get("fixable") === "true";
  const rows = useMemo(
    () => selectFindings(all, { search, sort, severity, isFixableOnly }),
    [all, search, sort, severity, isFixableOnly],
  );
  const openKey = list.get("finding");
  const open = openKey === "" ? undefined : all.find((item) => keyOf(item) === openKey);
  const show = (finding: string): void => list.set({ finding, page: page > 1 ? page : null });

  const columns: (Column<ApiReportItem> | false)[] = [
    {
      title: t("vulnerability"),
      sort: "id",
      cell: (item) => (
        <>
          <Group gap={6}>
            <Anchor
              component="button"
              type="button"
              fw={500}
              className="nowrap"
              onClick={() => show(keyOf(item))}
            >
              {item.id}
            </Anchor>
            <ExemptionBadge exemption={item.exemption} />
          </Group>
          <Text size="xs" c="dimmed" hiddenFrom="sm" className="wrap-anywhere">
            {item.package}
          </Text>
          <Text
            size="xs"
            c="dimmed"
            lineClamp={1}
            maw={380}
            visibleFrom="md"
            className="wrap-anywhere"
          >
            {item.description}
          </Text>
        </>
      ),
    },
    {
      title: t("severity"),
      sort: "severity",
      cell: (item) => <FindingSeverityBadge severity={item.severity} />,
    },
    {
      title: t("score"),
      sort: "score",
      align: "right",
      visibleFrom: "sm",
      cell: (item) => scoreOf(item)?.toFixed(1) ?? "—",
    },
    { title: t("package"), sort: "package", visibleFrom: "sm", cell: (item) => item.package },
    { title: t("installed"), visibleFrom: "sm", cell: (item) => item.version },
    {
      title: t("fixedIn"),
      visibleFrom: "sm",
      cell: (item) => <FixVersion version={item.fix_version} />,
    },
    can("project:update") && {
      title: common("actions"),
      align: "right",
      cell: ({ id, exemption }) =>
        exemption === undefined && (
          <Tooltip label={t("allowlistFinding", { id })}>
            <ActionIcon
              variant="subtle"
              color="gray"
              aria-label={t("allowlistFinding", { id })}
              onClick={() => setAllowing(id)}
            >
              <ListPlus size={16} />
            </ActionIcon>
          </Tooltip>
        ),
    },
  ];
  return (
    <div>
      <Toolbar
        list={all.length > 0 ? list : undefined}
        placeholder={t("filterFindings")}
        actions={actions}
      >
        {all.length > 0 && <FindingFilters list={list} />}
      </Toolbar>
      <LocalTable
        label={t("vulnerabilities")}
        columns={columns}
        rows={rows}
        rowKey={keyOf}
        list={list}
        empty={<NoFindings report={report} />}
      />
      {allowing && <AllowFindingDialog id={allowing} onClose={() => setAllowing(null)} />}
      {open && <FindingDialog finding={open} onClose={() => show("")} />}
    </div>
  );
}

/** Sets the list's `severity` and `fixable` parameters. */
export function FindingFilters({ list }: { readonly list: ListState }): ReactNode {
  const t = useArtifactText();
  return (
    <>
      <SeverityFilter list={list} />
      <Checkbox
        ml={4}
        label={t("fixableOnly")}
        checked={list.get("fixable") === "true"}
        onChange={(event) => list.set({ fixable: event.currentTarget.checked ? "true" : null })}
      />
    </>
  );
}

export function FixVersion({ version }: { readonly version: string }): ReactNode {
  const t = useArtifactText();
  return (
    version || (
      <Text span inherit c="dimmed" className="nowrap">
        {t("noFix")}
      </Text>
    )
  );
}

function NoFindings({ report }: { report: ApiReport }): ReactNode {
  const t = useArtifactText();
  const common = useCommonText();
  if (report.vulnerabilities.length > 0) {
    return <EmptyState icon={SearchX} title={common("noMatches")} hint={common("noMatchesHint")} />;
  }
  if (!report.coverage.covered)
    return <EmptyState icon={ShieldQuestion} title={t("nothingInCovered")} />;
  return <EmptyState icon={ShieldCheck} title={t("clean")} hint={t("cleanHint")} />;
}
