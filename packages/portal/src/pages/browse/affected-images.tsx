// The images that have one vulnerability, in the projects that the user can read.

import { Text } from "@mantine/core";
import type { ApiVulnerabilityItem } from "@sampan/registry/schema";
import { ShieldCheck } from "lucide-react";
import type { ReactNode } from "react";
import { request } from "../../api/client.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { SeverityBadge } from "../../components/values.tsx";
import { useRunningColumn } from "../running/running-column.tsx";
import { runningIn } from "../running/running-filter.tsx";
import { FoundImage, useImageSearch } from "./image-search.tsx";
import { useText } from "./search-messages.ts";

export function AffectedImages({ id }: { readonly id: string }): ReactNode {
  const t = useText();
  const running = runningIn(useListState());
  const { rows, list, placeholder, failure, progress } = useImageSearch(
    ["affected", id, String(running)],
    (after, signal) =>
      request("GET /security/affected", { query: { cve_id: id, running, after }, signal }),
    (items) => items,
  );
  const runningColumn = useRunningColumn(rows);
  if (placeholder !== null) return placeholder;

  const columns: (Column<ApiVulnerabilityItem> | false)[] = [
    { title: t("image"), cell: (item) => <FoundImage item={item} /> },
    { title: t("severity"), cell: (item) => <SeverityBadge severity={item.severity} /> },
    runningColumn,
    { title: t("package"), visibleFrom: "sm", cell: (item) => item.package },
    { title: t("installed"), visibleFrom: "sm", cell: (item) => item.version },
    { title: t("fixedIn"), visibleFrom: "sm", cell: (item) => item.fixed_version || "—" },
  ];
  const advisory = (
    <Text inherit lineClamp={3} className="wrap-anywhere">
      {rows[0]?.desc}
    </Text>
  );
  return (
    <Section bare title={id} description={advisory}>
      {failure}
      <LocalTable
        label={t("affectedBy", { text: id })}
        rows={rows}
        list={list}
        columns={columns}
        rowKey={(item) => rows.indexOf(item)}
        empty={
          <EmptyState icon={ShieldCheck} title={t("noneAffected")} hint={t("noneAffectedHint")} />
        }
      />
      {progress}
    </Section>
  );
}
