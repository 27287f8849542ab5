// The evicted nodes. They stay here after they have left the list of nodes.

import { Button, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { usePage } from "../../api/queries.ts";
import { DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./action-messages.ts";
import type { EvictionChange } from "./eviction-dialog.tsx";

export function EvictedTable({
  onChange,
}: {
  onChange: (change: EvictionChange) => void;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({ prefix: "evicted_" });
  const { page, page_size } = list.query;
  const evicted = usePage("GET /system/p2p/evictions", { query: { page, page_size } });
  if (!evicted.data?.total) return null;
  const readmit = (id: string, name = id.slice(0, 12)) =>
    onChange({ action: "readmit", node: id, name });
  return (
    <Section title={t("evictedNodes")} bare>
      <DataTable
        label={t("evictedNodes")}
        query={evicted}
        list={list}
        columns={[
          {
            title: common("name"),
            width: "30%",
            cell: ({ name }) => <span className="wrap-anywhere">{name ?? common("Unknown")}</span>,
          },
          {
            title: t("nodeId"),
            cell: ({ id }) => (
              <Text size="sm" ff="monospace" className="wrap-anywhere">
                {id}
              </Text>
            ),
          },
          {
            title: common("actions"),
            align: "right",
            cell: ({ id, name }) => (
              <Button variant="default" size="xs" onClick={() => readmit(id, name)}>
                {t("readmit")}
              </Button>
            ),
          },
        ]}
        rowKey={({ id }) => id}
        empty={null}
      />
    </Section>
  );
}
