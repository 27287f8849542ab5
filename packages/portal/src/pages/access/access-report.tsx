// The access report, for system administrators.

import { Badge, Button, Text } from "@mantine/core";
import { type ApiAccessRow, accessCsvHeader, accessCsvLine } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { ClipboardCheck, Download } from "lucide-react";
import type { ReactNode } from "react";
import { request } from "../../api/client.ts";
import { keyOf } from "../../api/queries.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { saveFile } from "../../components/save-file.ts";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { FilterBox, Toolbar } from "../../components/toolbar.tsx";
import { NoValue, Time } from "../../components/values.tsx";
import { useText } from "./messages.ts";

/** A longer report is an error, because a part of it would look complete. */
const rowsMax = 50_000;

type Row = ApiAccessRow & { readonly key: number };

async function readReport(project: string, signal: AbortSignal, tooLong: string): Promise<Row[]> {
  const rows: Row[] = [];
  let cursor: string | undefined;
  do {
    const response = await request("GET /access-report", { query: { project, cursor }, signal });
    for (const row of await response.json()) rows.push({ ...row, key: rows.length });
    if (rows.length > rowsMax) throw new Error(tooLong);
    cursor = /cursor=([\w.-]+)/.exec(response.headers.get("Link") ?? "")?.[1];
  } while (cursor !== undefined);
  return rows;
}

export function AccessReportPage(): ReactNode {
  const t = useText();
  const list = useListState();
  const columns = useColumns();
  const project = list.get("project").trim();
  const report = useQuery({
    queryKey: [keyOf("GET /access-report"), project],
    queryFn: ({ signal }) => readReport(project, signal, t("tooLong")),
    refetchOnWindowFocus: false,
  });
  const search = list.search.toLowerCase();
  const rows = (report.data ?? []).filter(({ name, group, creator }) =>
    [name, group, creator].some((text) => text?.toLowerCase().includes(search)),
  );
  // Excel reads UTF-8 only after a byte order mark.
  const save = () =>
    saveFile("access-report.csv", `\ufeff${accessCsvHeader()}${rows.map(accessCsvLine).join("")}`);
  return (
    <>
      <PageHeader
        title={t("title")}
        description={t("hint")}
        actions={
          <Button
            variant="default"
            leftSection={<Download size={16} />}
            disabled={!report.isSuccess}
            onClick={save}
          >
            {t("download")}
          </Button>
        }
      />
      <Toolbar list={list} placeholder={t("filter")}>
        <FilterBox list={list} name="project" placeholder={t("projectFilter")} />
      </Toolbar>
      <Loaded query={report}>
        {() => (
          <LocalTable
            label={t("title")}
            rows={rows}
            list={list}
            columns={columns}
            rowKey={(row) => row.key}
            empty={<EmptyState icon={ClipboardCheck} title={t("empty")} />}
          />
        )}
      </Loaded>
    </>
  );
}

function useColumns(): Column<Row>[] {
  const t = useText();
  return [
    {
      title: t("account"),
      cell: ({ type, name, state }) => (
        <Noted note={t(type)}>
          {name} {state !== "active" && <Badge color="gray">{t(state)}</Badge>}
        </Noted>
      ),
    },
    {
      title: t("project"),
      cell: ({ project, repositories }) => (
        <Noted note={repositories?.join(", ")}>
          {project === "*" ? t("allProjects") : (project ?? <NoValue />)}
        </Noted>
      ),
    },
    {
      title: t("can"),
      cell: ({ actions, permissions }) => (
        <>
          {actions.join(", ")}
          <Text component="details" size="xs" c="dimmed" maw={280}>
            <summary>{t("permissions", { count: permissions.length })}</summary>
            {permissions.join(", ")}
          </Text>
        </>
      ),
    },
    {
      title: t("through"),
      cell: ({ via, group, role }) => (
        <Noted note={[group, role].filter(Boolean).join(" · ")}>{t(`via-${via}`)}</Noted>
      ),
    },
    {
      title: t("creator"),
      visibleFrom: "md",
      cell: (row) => (
        <Noted note={row.creator_inactive && t("inactive")}>{row.creator ?? <NoValue />}</Noted>
      ),
    },
    {
      title: t("lastUsed"),
      visibleFrom: "sm",
      cell: (row) => (
        <span className="nowrap">{row.last_used_at?.slice(0, 10) ?? <NoValue />}</span>
      ),
    },
    { title: t("expires"), visibleFrom: "md", cell: (row) => <Time value={row.expires_at} /> },
  ];
}

function Noted({ note, children }: { note: ReactNode; children: ReactNode }): ReactNode {
  return (
    <div className="wrap-anywhere">
      {children}
      <Text size="xs" c="dimmed">
        {note}
      </Text>
    </div>
  );
}
