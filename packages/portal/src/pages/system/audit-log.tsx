// The audit log of the system and of one project.

import { Badge, Button, Group, NativeSelect, SimpleGrid, Text } from "@mantine/core";
import {
  type ApiEvent,
  type ApiProject,
  auditOperations,
  auditResourceTypes,
  changeText,
} from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { ChevronLeft, ChevronRight, Download, ScrollText, SearchX } from "lucide-react";
import type { ReactNode } from "react";
import { apiUrl } from "../../api/client.ts";
import { keyOf } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { DataTable } from "../../components/data-table.tsx";
import { type ListState, useListState } from "../../components/list-state.ts";
import { EmptyState } from "../../components/states.tsx";
import { FilterBox } from "../../components/toolbar.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { detailsText } from "./audit-details.ts";
import { auditFilter, auditPath, searchAuditLog } from "./audit-search.ts";
import { operationName, resourceTypeName } from "./audit-terms.ts";
import { AuditHeader } from "./headers.tsx";
import { useText } from "./messages.ts";
import { TimeInput } from "./time-input.tsx";

/** How many cursors of earlier pages the URL remembers for "Newer". */
const cursorsMax = 50;
/** An entry with more changed values starts collapsed. */
const openChangesMax = 3;

export function AuditLogPage(): ReactNode {
  return (
    <>
      <AuditHeader active="entries" />
      <AuditLog />
    </>
  );
}

export function ProjectAuditLogTab(): ReactNode {
  return <AuditLog project={useProject().project} />;
}

function AuditLog({ project }: { project?: ApiProject }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  // `page` holds the cursors that led here, so a change of filter returns to the newest entries.
  const cursors: string[] = list.get("page").match(/[1-9]\d{0,14}/g) ?? [];
  const turnTo = (next: readonly string[]): void =>
    list.set({ page: next.slice(-cursorsMax).join("-") });
  const q = auditFilter(list);
  const start = cursors.at(-1) ?? null;
  const key = keyOf(`GET ${auditPath(project?.name)}`, { project: project?.name ?? "" });
  const entries = useQuery({
    queryKey: [key, "audit", q, start],
    queryFn: ({ signal }) => searchAuditLog(project?.name, { q, start, signal }),
    placeholderData: (previous) => previous,
  });
  const before = entries.isPlaceholderData ? null : (entries.data?.before ?? null);
  const empty =
    q === "" ? (
      <EmptyState icon={ScrollText} title={t("noEntries")} />
    ) : (
      <EmptyState
        icon={SearchX}
        title={common("noMatches")}
        hint={before === null ? common("noMatchesHint") : t("searchOlder")}
      />
    );
  return (
    <>
      <Filters list={list} />
      <ExportLinks projectId={project?.project_id} q={q} />
      <DataTable
        label={t("auditLog")}
        query={entries}
        rowKey={(entry) => entry.id}
        empty={empty}
        columns={[
          {
            title: t("time"),
            visibleFrom: "sm",
            width: 1,
            cell: (entry) => <EntryTime entry={entry} />,
          },
          {
            title: t("user"),
            visibleFrom: "sm",
            cell: (entry) => (
              <>
                <Text inherit maw={220} truncate title={entry.username}>
                  {entry.username}
                </Text>
                <Text size="xs" c="dimmed">
                  {clientOf(entry)}
                </Text>
              </>
            ),
          },
          { title: t("operation"), cell: (entry) => <Operation entry={entry} /> },
          {
            title: t("resourceType"),
            visibleFrom: "sm",
            cell: (entry) => resourceTypeName(entry.resource_type),
          },
          { title: t("resource"), cell: (entry) => <Resource entry={entry} /> },
        ]}
      />
      {(start !== null || entries.data?.before) && (
        <Group justify="flex-end" gap="xs" mt="sm">
          {cursors.length > 1 && (
            <Button variant="default" size="xs" onClick={() => turnTo([])}>
              {t("newest")}
            </Button>
          )}
          <Button
            variant="default"
            size="xs"
            leftSection={<ChevronLeft size={14} />}
            disabled={start === null}
            onClick={() => turnTo(cursors.slice(0, -1))}
          >
            {t("newer")}
          </Button>
          <Button
            variant="default"
            size="xs"
            rightSection={<ChevronRight size={14} />}
            disabled={!entries.data?.before}
            onClick={() => before !== null && turnTo([...cursors, before])}
          >
            {t("older")}
          </Button>
        </Group>
      )}
    </>
  );
}

/**
 * These are links, so that the browser streams a large file to disk. A link cannot send the header that
 * marks a name of digits, so it uses the project's ID.
 */
function ExportLinks({ projectId, q }: { projectId?: number; q: string }): ReactNode {
  const t = useText();
  const link = (format: string, label: string): ReactNode => (
    <Button
      component="a"
      href={apiUrl(`GET ${auditPath(projectId)}/export`, {
        params: { project: projectId ?? "" },
        query: { format, q },
      })}
      download
      variant="default"
      size="xs"
      leftSection={<Download size={14} />}
    >
      {label}
    </Button>
  );
  return (
    <Group justify="flex-end" gap="xs" mb="sm">
      {link("csv", t("exportCsv"))}
      {link("jsonl", t("exportJsonLines"))}
    </Group>
  );
}

function Filters({ list }: { list: ListState }): ReactNode {
  const t = useText();
  const select = (
    name: string,
    { label, all }: { label: string; all: string },
    values: readonly string[],
    show: (value: string) => string,
  ): ReactNode => (
    <NativeSelect
      aria-label={label}
      data={[{ value: "", label: all }, ...values.map((value) => ({ value, label: show(value) }))]}
      value={list.get(name)}
      onChange={(event) => list.set({ [name]: event.currentTarget.value })}
    />
  );
  const time = (name: "from" | "to"): ReactNode => (
    <TimeInput
      aria-label={t(name)}
      leftSection={
        <Text size="xs" c="dimmed">
          {t(name)}
        </Text>
      }
      leftSectionWidth={48}
      value={list.get(name)}
      onChange={(iso) => list.set({ [name]: iso })}
    />
  );
  return (
    <SimpleGrid cols={{ base: 1, xs: 2, md: 3 }} spacing="xs" verticalSpacing="xs" mb="sm">
      <FilterBox list={list} placeholder={t("filterResource")} width="100%" />
      {select(
        "type",
        { label: t("resourceType"), all: t("allResourceTypes") },
        auditResourceTypes,
        resourceTypeName,
      )}
      {select(
        "operation",
        { label: t("operation"), all: t("allOperations") },
        auditOperations,
        operationName,
      )}
      <FilterBox list={list} name="user" placeholder={t("filterUser")} width="100%" />
      {time("from")}
      {time("to")}
    </SimpleGrid>
  );
}

const operationColors: Readonly<Record<string, string>> = {
  create: "green",
  update: "blue",
  delete: "red",
  warn: "yellow",
  exceed: "orange",
  fail: "red",
};

function Operation({ entry }: { entry: ApiEvent }): ReactNode {
  const common = useCommonText();
  return (
    <Group gap={6}>
      <Badge color={operationColors[entry.operation] ?? "gray"}>
        {operationName(entry.operation)}
      </Badge>
      {entry.operation_result === false && entry.operation !== "fail" && (
        <Badge color="red">{common("failed")}</Badge>
      )}
    </Group>
  );
}

function EntryTime({ entry }: { entry: ApiEvent }): ReactNode {
  return (
    <time dateTime={entry.op_time} className="nowrap">
      {useFormats().dateTime(new Date(entry.op_time))}
    </time>
  );
}

/** On a phone, this cell also holds the columns that are hidden. */
function Resource({ entry }: { entry: ApiEvent }): ReactNode {
  const { resource, details } = entry;
  return (
    <div className="wrap-anywhere">
      <span title={resource}>{withShortDigests(resource)}</span>
      {details && (
        <Text size="xs" title={details}>
          {withShortDigests(detailsText(details))}
        </Text>
      )}
      <Text size="xs" c="dimmed" hiddenFrom="sm">
        {resourceTypeName(entry.resource_type)} · {entry.username} · <EntryTime entry={entry} />{" "}
        {clientOf(entry)}
      </Text>
      <Changes entry={entry} />
    </div>
  );
}

function withShortDigests(text: string): string {
  return text.replace(/(sha256:[0-9a-f]{12})[0-9a-f]{52}/g, "$1…");
}

function clientOf({ client_address, credential }: ApiEvent): string {
  return [client_address, credential].filter(Boolean).join(" · ");
}

function Changes({ entry: { changes, operation } }: { entry: ApiEvent }): ReactNode {
  const t = useText();
  if (changes === undefined) return null;
  return (
    <details open={operation === "update" && changes.length <= openChangesMax}>
      <Text component="summary" size="xs" c="dimmed">
        {t("changedValues")}
      </Text>
      {changes.map((change) => (
        <Text key={change.field} size="xs" ff="monospace">
          {changeText(change)}
        </Text>
      ))}
    </details>
  );
}
