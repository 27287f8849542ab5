// /admin/history: the registry's charts. Those of the swarm and the store are on their own pages.

import type { ReactNode } from "react";
import { PageHeader } from "../../components/page.tsx";
import { HistoryCharts } from "./history-charts.tsx";
import { useText } from "./messages.ts";

export function HistoryPage(): ReactNode {
  const t = useText();
  const parents = [{ label: t("overview"), to: "/admin" }];
  return (
    <>
      <PageHeader
        title={t("registryTitle")}
        description={t("registryDescription")}
        parents={parents}
      />
      <HistoryCharts part="registry" />
    </>
  );
}
