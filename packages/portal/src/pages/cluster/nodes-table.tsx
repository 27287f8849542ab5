// The agents that are connected to the supernode, or were recently.

import { Badge, Text } from "@mantine/core";
import type { ApiP2pNode } from "@sampan/registry/schema";
import { Network } from "lucide-react";
import type { ReactNode } from "react";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { contains, useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { Time } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { live } from "./figures.ts";
import { useText } from "./messages.ts";
import { TrafficCell } from "./traffic.tsx";

export function NodesTable(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState({ prefix: "nodes_" });
  const query = { ...list.query, q: contains("name", list.search) };
  const nodes = usePage("GET /system/p2p/nodes", { ...live, query });
  const columns: Column<ApiP2pNode>[] = [
    {
      title: common("name"),
      sort: "name",
      cell: ({ name, id }) => (
        <>
          <Text size="sm" fw={500} className="wrap-anywhere">
            {name}
          </Text>
          <Text size="xs" c="dimmed" ff="monospace" title={id}>
            {id.slice(0, 12)}
          </Text>
        </>
      ),
    },
    {
      title: common("status"),
      sort: "connected",
      width: 150,
      cell: ({ connected }) => (
        <Badge color={connected ? "green" : "gray"}>
          {t(connected ? "connected" : "disconnected")}
        </Badge>
      ),
    },
    { title: t("zone"), sort: "zone", visibleFrom: "md", cell: ({ zone }) => zone || "—" },
    { title: t("address"), visibleFrom: "lg", cell: ({ address }) => address || "—" },
    {
      title: t("lastSeen"),
      sort: "last_seen",
      visibleFrom: "sm",
      cell: (node) => <Time value={node.last_seen} />,
    },
    {
      title: t("peersAndOrigin"),
      width: 250,
      visibleFrom: "sm",
      cell: (node) => <TrafficCell traffic={node.received_bytes} />,
    },
  ];
  return (
    <Section title={t("nodes")} bare>
      <Toolbar list={list} />
      <DataTable
        label={t("nodes")}
        query={nodes}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={Network} title={t("noNodes")} hint={t("noNodesHint")} />}
      />
    </Section>
  );
}
