// /admin: the health, key figures and main chart of the registry, the swarm and the store.

import { Stack } from "@mantine/core";
import type { ApiKvStatus, ApiP2pStatus } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { PageHeader } from "../../components/page.tsx";
import { useStorageAge } from "../../components/storage-age.ts";
import { useFormats } from "../../components/values.tsx";
import { clusterState } from "../store/health.ts";
import { useText } from "./messages.ts";
import { PartCard, type Summary, usePartStatus } from "./part-card.tsx";

export function OverviewPage(): ReactNode {
  const t = useText();
  return (
    <>
      <PageHeader title={t("title")} />
      <Stack gap="md">
        <RegistryCard />
        <SwarmCard />
        <StoreCard />
      </Stack>
    </>
  );
}

function RegistryCard(): ReactNode {
  const t = useText();
  const { number, bytes } = useFormats();
  const ageOf = useStorageAge();
  return (
    <PartCard
      part="registry"
      status={usePartStatus("GET /statistics")}
      summarize={(statistics) => ({
        state: "ok",
        figures: [
          [t("projects"), number(statistics.total_project_count)],
          [t("repositories"), number(statistics.total_repo_count)],
          [t("blobs"), bytes(statistics.total_storage_consumption), ageOf(statistics)],
        ],
      })}
      links={[
        [t("activity"), "/admin/history"],
        [t("projects"), "/projects"],
        [t("security"), "/admin/security"],
        [t("jobs"), "/admin/jobs"],
      ]}
    />
  );
}

function SwarmCard(): ReactNode {
  const t = useText();
  const { number, bytes } = useFormats();
  const summarize = ({ supernodes = [], totals }: ApiP2pStatus): Summary => {
    if (supernodes.length === 0) return { state: "absent", note: t("noSupernode") };
    const down = supernodes.filter(({ state }) => state !== "up").length;
    const note = down > 0 ? t("supernodesDown", { down, total: supernodes.length }) : undefined;
    if (totals === undefined) return { state: "silent", note };
    const figures = [
      [t("connectedNodes"), number(totals.connected_nodes)],
      [t("activeDownloads"), number(totals.active_downloads)],
      [t("fromPeers"), bytes(totals.received_bytes.from_peers), t("sinceStart")],
    ] as const;
    return { state: down > 0 ? "warning" : "ok", note, figures };
  };
  return (
    <PartCard
      part="swarm"
      status={usePartStatus("GET /system/p2p")}
      summarize={summarize}
      links={[
        [t("nodes"), "/admin/p2p"],
        [t("rollOuts"), "/admin/roll-outs"],
      ]}
    />
  );
}

function StoreCard(): ReactNode {
  const t = useText();
  const { number, bytes } = useFormats();
  const status = usePartStatus("GET /system/kv");
  const summarize = ({ cluster, embedded, postgres }: ApiKvStatus): Summary => {
    if (cluster !== undefined) {
      const { members, regions, regions_complete: isComplete, stores, stores_up: up } = cluster;
      const figures = [
        [t("storesUp"), `${number(up)} / ${number(stores)}`],
        [
          t("membersUp"),
          `${members.filter(({ reachable }) => reachable).length} / ${members.length}`,
        ],
        [t("regions"), number(regions) + (isComplete ? "" : "+")],
      ] as const;
      return { state: clusterState(cluster), figures };
    }
    if (embedded !== undefined) {
      const figures = [
        [t("kind"), t("embedded")],
        [t("freeSpace"), bytes(embedded.disk.available)],
        [t("transactions"), number(embedded.open_transactions)],
      ] as const;
      return { state: embedded.writable ? "ok" : "error", figures };
    }
    if (postgres === undefined) return { state: "absent" };
    const figures = [
      [t("kind"), "PostgreSQL"],
      [t("connections"), number(postgres.open_connections)],
      [t("transactions"), number(postgres.open_transactions)],
    ] as const;
    return { state: "ok", figures };
  };
  return (
    <PartCard
      part="store"
      status={status}
      summarize={summarize}
      links={[
        [t("status"), "/admin/store"],
        ...(status.data?.cluster ? [[t("heatMap"), "/admin/store/heat-map"] as const] : []),
        [t("backups"), "/admin/backups"],
      ]}
    />
  );
}
