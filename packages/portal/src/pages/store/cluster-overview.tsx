// The key figures, stores and PD members of a cluster.

import { Alert, Badge, SimpleGrid, Stack, Text } from "@mantine/core";
import type { ApiKvCluster, ApiKvStore, ApiPdMember } from "@sampan/registry/schema";
import { CircleAlert, Database } from "lucide-react";
import type { ReactNode } from "react";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section, Stat } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { live } from "../cluster/figures.ts";
import { clusterHealth } from "./health.ts";
import { useText } from "./messages.ts";
import { DiskUsage, HealthStat } from "./store-values.tsx";

export function ClusterOverview({ cluster }: { readonly cluster: ApiKvCluster }): ReactNode {
  const t = useText();
  const { number } = useFormats();
  const reachable = cluster.members.filter((member) => member.reachable).length;
  const lost = cluster.regions_without_quorum;
  return (
    <Stack gap="lg">
      {lost > 0 && (
        <Alert color="red" icon={<CircleAlert size={18} />}>
          {t("noQuorum", { count: lost })}
        </Alert>
      )}
      <SimpleGrid cols={{ base: 2, md: 4 }} className="wrap-anywhere">
        <HealthStat health={clusterHealth(cluster)} hint={t("clusterId", { id: cluster.id })} />
        <Stat
          label={t("storesUp")}
          value={`${number(cluster.stores_up)} / ${number(cluster.stores)}`}
          hint={t("disconnectedCount", { value: number(cluster.stores_disconnected) })}
        />
        <Stat label={t("membersUp")} value={`${reachable} / ${cluster.members.length}`} />
        <Stat
          label={t("regions")}
          value={number(cluster.regions)}
          hint={cluster.regions_complete ? lost === 0 && t("allQuorum") : t("partialCount")}
        />
      </SimpleGrid>
      <Stores />
      <Members members={cluster.members} />
    </Stack>
  );
}

const stateColors = { up: "green", disconnected: "red", offline: "yellow", tombstone: "gray" };

function Stores(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { number } = useFormats();
  const list = useListState();
  const stores = usePage("GET /system/kv/stores", { ...live, query: list.query });
  const columns: Column<ApiKvStore>[] = [
    {
      title: t("store"),
      sort: "id",
      cell: ({ id, address, labels }) => (
        <>
          <Text size="sm" fw={500}>
            {t("storeName", { id })}
          </Text>
          <Text size="xs" c="dimmed">
            {[address, ...labels].join(" · ")}
          </Text>
        </>
      ),
    },
    {
      title: common("status"),
      sort: "state",
      cell: ({ state }) => (
        <Badge color={stateColors[state]} miw="max-content">
          {t(state)}
        </Badge>
      ),
    },
    { title: t("regions"), sort: "regions", align: "right", cell: (row) => number(row.regions) },
    { title: t("leaders"), sort: "leaders", align: "right", cell: (row) => number(row.leaders) },
    {
      title: t("lastHeartbeat"),
      visibleFrom: "md",
      cell: (row) => <Time value={row.last_heartbeat} />,
    },
    { title: t("disk"), width: 250, cell: ({ disk }) => <DiskUsage disk={disk} /> },
  ];
  return (
    <Section title={t("stores")} bare>
      <DataTable
        label={t("stores")}
        query={stores}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={Database} title={t("noStores")} />}
      />
    </Section>
  );
}

function Members({ members }: { readonly members: readonly ApiPdMember[] }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const columns: Column<ApiPdMember>[] = [
    { title: common("name"), cell: ({ name }) => name },
    {
      title: common("status"),
      cell: ({ reachable }) => (
        <Badge color={reachable ? "green" : "red"}>
          {t(reachable ? "reachable" : "unreachable")}
        </Badge>
      ),
    },
    {
      title: t("role"),
      cell: ({ leader }) => (leader ? <Badge>{t("leader")}</Badge> : t("follower")),
    },
    { title: t("address"), visibleFrom: "sm", cell: ({ urls }) => urls.join(", ") },
  ];
  return (
    <Section title={t("members")} description={t("membersDescription")} bare>
      <LocalTable
        label={t("members")}
        rows={members}
        columns={columns}
        rowKey={({ name }) => name}
        empty={null}
      />
    </Section>
  );
}
