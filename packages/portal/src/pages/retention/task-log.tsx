// Shows the log of one repository: what happens to each artifact or tag, and the other messages.

import { Badge, Stack, Text } from "@mantine/core";
import { type LogRow, parseTaskLog } from "@sampan/registry/schema";
import { type ReactNode, useMemo } from "react";
import { CodeBlock } from "../../components/code.tsx";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { ShortDigest, Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";

const verdictColors = {
  DEL: "red",
  ERR: "orange",
  RETAIN: "green",
  IMMUTABLE: "blue",
  REFERENCED: "blue",
  RECENT: "blue",
  RUNNING: "blue",
  STOPPED: "blue",
  RESTORED: "blue",
  CHANGED: "blue",
  UNCERTAIN: "orange",
} as const;

export function TaskLog({ log, isDryRun }: { log: string; isDryRun: boolean }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({ prefix: "log_" });
  const { rows, messages } = useMemo(() => parseTaskLog(log), [log]);
  const verdictOf = ({ verdict }: LogRow): ReactNode => {
    if (!Object.hasOwn(verdictColors, verdict)) return verdict;
    const known = verdict as keyof typeof verdictColors;
    const label = t(known === "DEL" && isDryRun ? "wouldBeDeleted" : known);
    return <Badge color={verdictColors[known]}>{label}</Badge>;
  };
  const columns: Column<LogRow>[] = [
    {
      title: t("result"),
      cell: (row) => (
        <>
          {verdictOf(row)}
          <Text size="xs" c="dimmed" maw="20vw">
            {row.reason}
          </Text>
        </>
      ),
    },
    {
      title: t("tags"),
      cell: ({ tags }) => <span className="wrap-anywhere">{tags.replaceAll(",", ", ")}</span>,
    },
    { title: t("digest"), cell: ({ digest }) => <ShortDigest digest={digest} /> },
    { title: t("pushed"), visibleFrom: "sm", cell: ({ pushed }) => <Time value={pushed} /> },
    { title: t("pulled"), visibleFrom: "sm", cell: ({ pulled }) => <Time value={pulled} /> },
  ];
  return (
    <Stack gap="xs">
      {rows.length > 0 && (
        <LocalTable
          label={common("log")}
          rows={rows}
          list={list}
          columns={columns}
          rowKey={({ digest, tags }) => `${digest} ${tags}`}
          empty={null}
        />
      )}
      {(messages !== "" || rows.length === 0) && (
        <CodeBlock text={messages || common("emptyLog")} />
      )}
    </Stack>
  );
}
