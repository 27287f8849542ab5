// /admin/store: the health of the key-value store, embedded, in PostgreSQL or in a cluster.

import { SimpleGrid, Stack, Text } from "@mantine/core";
import type { ApiEmbeddedKv, ApiPostgresKv } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { CopyLine } from "../../components/code.tsx";
import { Section, Stat } from "../../components/page.tsx";
import { useFormats } from "../../components/values.tsx";
import { HistoryCharts } from "../history/history-charts.tsx";
import { ClusterFigures, Members } from "./cluster-overview.tsx";
import { HealthStat } from "./health-stat.tsx";
import { useText } from "./messages.ts";
import { Moves } from "./moves.tsx";
import { Sites } from "./sites-table.tsx";
import { useStoreState } from "./store-layout.tsx";
import { DiskUsage } from "./store-values.tsx";
import { Stores } from "./stores-table.tsx";
import { Viewed } from "./view.tsx";

export function StorePage(): ReactNode {
  const { status, isCluster } = useStoreState();
  const cluster = status.data?.cluster;
  return (
    <Stack gap="lg">
      <Viewed view={status}>
        {({ embedded, postgres }) => (
          <>
            {cluster && <ClusterFigures cluster={cluster} />}
            {postgres && <Postgres store={postgres} />}
            {embedded && <Embedded store={embedded} />}
          </>
        )}
      </Viewed>
      {/* While the status cannot be read, these would repeat its error or keep their last states. */}
      {isCluster && status.error === undefined && (
        <>
          <Sites />
          <Stores />
          <Moves />
        </>
      )}
      <HistoryCharts part="store" />
      {cluster && <Members members={cluster.members} />}
    </Stack>
  );
}

function Postgres({ store }: { readonly store: ApiPostgresKv }): ReactNode {
  const t = useText();
  const { number } = useFormats();
  return (
    <Stack gap="lg">
      <SimpleGrid cols={{ base: 2, md: 4 }}>
        <Stat label={t("openConnections")} value={number(store.open_connections)} />
        <Stat label={t("openTransactions")} value={number(store.open_transactions)} />
      </SimpleGrid>
      <Section title={t("postgresTitle")} description={t("postgresDescription")}>
        <Stack maw={640}>
          <CopyLine text={store.address} />
        </Stack>
      </Section>
    </Stack>
  );
}

function Embedded({ store }: { readonly store: ApiEmbeddedKv }): ReactNode {
  const t = useText();
  const { bytes, number } = useFormats();
  return (
    <Stack gap="lg">
      <SimpleGrid cols={{ base: 2, md: 4 }}>
        <HealthStat
          own={store.writable ? "ok" : "error"}
          hint={t(store.writable ? "acceptsWrites" : "writeFailed")}
        />
        <Stat
          label={t("freeSpace")}
          value={bytes(store.disk.available)}
          hint={t("ofTotal", { total: bytes(store.disk.capacity) })}
        />
        <Stat label={t("openTransactions")} value={number(store.open_transactions)} />
        <Stat label={t("pendingCommits")} value={number(store.pending_commits)} />
      </SimpleGrid>
      <Section title={t("embeddedTitle")} description={t("embeddedDescription")}>
        <Stack gap="xs" maw={640}>
          <Text size="sm" fw={500}>
            {t("directory")}
          </Text>
          <CopyLine text={store.directory} />
          <DiskUsage disk={store.disk} />
          <Text size="sm" mt="md">
            {t("adoptHint")}
          </Text>
          <CopyLine text="sampan kv adopt DATA_DIRECTORY" />
        </Stack>
      </Section>
    </Stack>
  );
}
