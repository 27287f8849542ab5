// Searches the findings of all scanned images, for example for the images that have one CVE.

import { Text } from "@mantine/core";
import type { ApiVulnerabilityItem } from "@sampan/registry/schema";
import { SearchX } from "lucide-react";
import type { ReactNode } from "react";
import { usePage } from "../../../api/queries.ts";
import { type Column, DataTable } from "../../../components/data-table.tsx";
import {
  contains,
  type ListState,
  pageSize,
  useListState,
} from "../../../components/list-state.ts";
import { EmptyState } from "../../../components/states.tsx";
import { FilterBox, Toolbar } from "../../../components/toolbar.tsx";
import { useRunningColumn } from "../../running/running-column.tsx";
import { RunningFilter, RunningGaps, runningIn } from "../../running/running-filter.tsx";
import { useAdminText } from "../admin-messages.ts";
import { useArtifactText } from "../artifact-messages.ts";
import { ExportButton } from "../findings/export-dialog.tsx";
import { findingSeverityOf } from "../findings/findings.ts";
import { FindingFilters, FixVersion } from "../findings/findings-table.tsx";
import { FindingSeverityBadge } from "../findings/severity.tsx";
import { ImageLink } from "./image-link.tsx";

/** A complete ID is matched exactly, because CVE-2021-4422 is a part of CVE-2021-44228. */
function isCompleteId(text: string): boolean {
  return /^(?:CVE-\d{4}-\d{4,}|GHSA(?:-\w{4}){3})$/i.test(text);
}

function filterOf(list: ListState): string {
  const id = list.search.trim();
  const severity = list.get("severity") && findingSeverityOf(list.get("severity"));
  const terms = [
    isCompleteId(id) ? `cve_id=${id}` : contains("cve_id", id),
    contains("package", list.get("package")),
    contains("repository_name", list.get("repository")),
    severity && `severity=${severity === "Negligible" ? "{Negligible None}" : severity}`,
    list.get("fixable") === "true" ? "status=fixed" : "",
  ];
  return terms.filter((term) => term !== "").join(",");
}

export function SearchPage(): ReactNode {
  const t = useAdminText();
  const artifactText = useArtifactText();
  const list = useListState();
  const findings = usePage("GET /security/vul", {
    query: {
      page: list.page,
      page_size: pageSize,
      q: filterOf(list),
      with_tag: true,
      running: runningIn(list),
    },
  });
  const runningColumn = useRunningColumn(findings.data?.rows);
  const columns: (Column<ApiVulnerabilityItem> | false)[] = [
    {
      title: artifactText("vulnerability"),
      cell: (row) => (
        <>
          <Text inherit fw={500} className="nowrap">
            {row.cve_id}
          </Text>
          <Text
            size="xs"
            c="dimmed"
            lineClamp={1}
            maw={260}
            visibleFrom="md"
            title={row.desc}
            className="wrap-anywhere"
          >
            {row.desc}
          </Text>
        </>
      ),
    },
    {
      title: t("image"),
      cell: (row) => (
        <ImageLink repository={row.repository_name} digest={row.digest} tags={row.tags} />
      ),
    },
    {
      title: artifactText("severity"),
      cell: (row) => <FindingSeverityBadge severity={row.severity} />,
    },
    runningColumn,
    {
      title: artifactText("score"),
      align: "right",
      visibleFrom: "sm",
      cell: (row) => (row.cvss_v3_score ? row.cvss_v3_score.toFixed(1) : "—"),
    },
    {
      title: artifactText("package"),
      visibleFrom: "sm",
      cell: (row) => (
        <>
          {row.package}
          <Text size="xs" c="dimmed">
            {row.version}
          </Text>
        </>
      ),
    },
    {
      title: artifactText("fixedIn"),
      visibleFrom: "sm",
      cell: (row) => <FixVersion version={row.fixed_version} />,
    },
  ];
  const id = list.search.trim();
  return (
    <>
      <Toolbar
        list={list}
        placeholder={t("searchCve")}
        actions={<ExportButton cveIds={id === "" || isCompleteId(id) ? id : `*${id}*`} />}
      >
        <FilterBox list={list} name="package" width="9rem" placeholder={artifactText("package")} />
        <FilterBox list={list} name="repository" width="9rem" placeholder={t("repository")} />
        <FindingFilters list={list} />
        <RunningFilter list={list} />
      </Toolbar>
      <RunningGaps list={list} />
      <DataTable
        label={t("vulnerabilities")}
        query={findings}
        list={list}
        columns={columns}
        // One image can list the same package at several paths, which gives identical rows.
        rowKey={(row) => findings.data?.rows.indexOf(row) ?? 0}
        empty={<EmptyState icon={SearchX} title={t("noResults")} hint={t("noResultsHint")} />}
      />
    </>
  );
}
