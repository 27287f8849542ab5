// /admin/store: the health of the key-value store, embedded, in PostgreSQL or in a cluster.

import { Badge, SimpleGrid, Stack, Text } from "@mantine/core";
import type { ApiEmbeddedKv, ApiKvStatus, ApiPostgresKv } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { useJson } from "../../api/queries.ts";
import { CopyLine } from "../../components/code.tsx";
import { PageHeader, Section, Stat } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { useFormats } from "../../components/values.tsx";
import { ClusterOverview } from "./cluster-overview.tsx";
import { live } from "../cluster/figures.ts";
import { useText } from "./messages.ts";
import { DiskUsage, HealthStat } from "./store-values.tsx";

export function StorePage(): ReactNode {
  const t = useText();
  const status = useJson("GET /system/kv", live);
  const kind = status.data && <Badge>{t(kindOf(status.data))}</Badge>;
  return (
    <>
      <PageHeader title={t("storeTitle")} description={t("storeDescription")} badges={kind} />
      <Loaded query={status}>
        {({ cluster, embedded, postgres }) => (
          <>
            {cluster && <ClusterOverview cluster={cluster} />}
            {postgres && <Postgres store={postgres} />}
            {embedded && <Embedded store={embedded} />}
          </>
        )}
      </Loaded>
    </>
  );
}

function kindOf({ cluster, postgres }: ApiKvStatus): "cluster" | "postgres" | "embedded" {
  if (cluster) return "cluster";
  return postgres ? "postgres" : "embedded";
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
          health={store.writable ? "healthy" : "failing"}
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
