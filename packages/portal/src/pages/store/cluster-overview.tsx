// The key figures and the PD members of a cluster.

import { Alert, Badge, SimpleGrid, Stack } from "@mantine/core";
import type { ApiKvCluster, ApiPdMember } from "@sampan/registry/schema";
import { CircleAlert } from "lucide-react";
import type { ReactNode } from "react";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { Section, Stat } from "../../components/page.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { clusterState } from "./health.ts";
import { HealthStat } from "./health-stat.tsx";
import { useText } from "./messages.ts";

export function ClusterFigures({ cluster }: { readonly cluster: ApiKvCluster }): ReactNode {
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
        <HealthStat own={clusterState(cluster)} hint={t("clusterId", { id: cluster.id })} />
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
    </Stack>
  );
}

export function Members({ members }: { readonly members: readonly ApiPdMember[] }): ReactNode {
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
