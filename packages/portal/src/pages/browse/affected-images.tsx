// The images that have one vulnerability, in the projects that the user can read.

import { Alert, Text } from "@mantine/core";
import type { ApiVulnerabilityItem } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import { ShieldCheck } from "lucide-react";
import type { ReactNode } from "react";
import { request } from "../../api/client.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState, ErrorAlert } from "../../components/states.tsx";
import { SeverityBadge, useFormats } from "../../components/values.tsx";
import { useRunningColumn } from "../running/running-column.tsx";
import { runningIn } from "../running/running-filter.tsx";
import { cursorOf, FoundImage, useImageSearch } from "./image-search.tsx";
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
      {!running && <UnscannedAlert />}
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

/** The filter for running images has its own count. */
function UnscannedAlert(): ReactNode {
  const t = useText();
  const { number } = useFormats();
  const { data: count, error } = useQuery({
    queryKey: ["image-search", "unscanned"],
    async queryFn({ signal }) {
      let total = 0;
      for (let after: string | null = ""; after !== null;) {
        const response = await request("GET /security/unscanned", { query: { after }, signal });
        total += (await response.json()).count;
        after = cursorOf(response);
      }
      return total;
    },
    refetchOnWindowFocus: false,
  });
  if (!count) return <ErrorAlert error={error} />;
  return (
    <Alert color="yellow" title={t("maybeAffected")} mb="sm">
      {t("unscanned", { images: number(count) })}
    </Alert>
  );
}
