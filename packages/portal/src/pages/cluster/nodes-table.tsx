// The agents that are connected to the supernode, or were recently.

import { Badge, Button, Text } from "@mantine/core";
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
import { useText as useActionText } from "./action-messages.ts";
import type { EvictionChange } from "./eviction-dialog.tsx";
import { live } from "./figures.ts";
import { useText } from "./messages.ts";
import { TrafficCell } from "./traffic.tsx";

interface NodesTableProps {
  /** Without it, the rows have no buttons. */
  readonly onChange?: ((change: EvictionChange) => void) | undefined;
}

const isEvicted = (node: ApiP2pNode): boolean => node.condition?.departure === "evicted";

export function NodesTable({ onChange }: NodesTableProps): ReactNode {
  const actionText = useActionText();
  const t = useText();
  const common = useCommonText();
  const list = useListState({ prefix: "nodes_" });
  const query = { ...list.query, q: contains("name", list.search) };
  const nodes = usePage("GET /system/p2p/nodes", { ...live, query });
  const columns: (Column<ApiP2pNode> | false)[] = [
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
      cell: (node) =>
        isEvicted(node) ? (
          <Badge color="red">{actionText("evicted")}</Badge>
        ) : (
          <Badge color={node.connected ? "green" : "gray"}>
            {t(node.connected ? "connected" : "disconnected")}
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
      title: t("received"),
      width: 250,
      visibleFrom: "sm",
      cell: (node) => <TrafficCell traffic={node.received_bytes} />,
    },
    onChange !== undefined && {
      title: common("actions"),
      align: "right",
      cell: (node) => {
        const action = isEvicted(node) ? "readmit" : "evict";
        return (
          <Button
            variant="default"
            size="xs"
            aria-label={actionText(`${action}Named`, { name: node.name })}
            onClick={() => onChange({ action, node: node.id, name: node.name })}
          >
            {actionText(action)}
          </Button>
        );
      },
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
