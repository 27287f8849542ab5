// The header and the tabs that the store's pages share.

import { Badge } from "@mantine/core";
import type { ApiKvStatus } from "@sampan/registry/schema";
import { Database } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Outlet, useLocation, useOutletContext } from "react-router";
import { consolePart } from "../../api/console.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { TabLinks } from "../../components/tab-links.tsx";
import { useText } from "./messages.ts";
import { useView, type View, Viewed } from "./view.tsx";

export interface StoreState {
  readonly status: View<ApiKvStatus>;
  /** It stays true while PD is down. */
  readonly isCluster: boolean;
}

const tabs = [
  ["overview", "/admin/store"],
  ["heatMap", "/admin/store/heat-map"],
  ["restoreTimes", "/admin/store/restore"],
] as const;

export function StoreLayout(): ReactNode {
  const t = useText();
  const path = useLocation().pathname.replace(/\/$/, "");
  const status = useView("GET /system/kv");
  // The status waits for a PD member that hangs, but the sites do not.
  const sites = useView("GET /system/kv/sites");
  const [isCluster, setCluster] = useState(consolePart === "store");
  if (!isCluster && (status.data?.cluster || sites.data?.length)) setCluster(true);
  const kind = isCluster
    ? "cluster"
    : status.data && (status.data.postgres ? "postgres" : "embedded");
  return (
    <>
      <PageHeader
        title={t("storeTitle")}
        description={consolePart === null && t("storeDescription")}
        badges={kind && <Badge>{t(kind)}</Badge>}
      />
      {isCluster && (
        <TabLinks
          label={t("storeTitle")}
          tabs={tabs.map(([label, to]) => ({ label: t(label), to, isActive: path === to }))}
        />
      )}
      <Outlet context={{ status, isCluster } satisfies StoreState} />
    </>
  );
}

export function useStoreState(): StoreState {
  return useOutletContext<StoreState>();
}

/** Renders its children once the store is known to be a cluster. */
export function OnlyInCluster({ children }: { readonly children: ReactNode }): ReactNode {
  const t = useText();
  const { status, isCluster } = useStoreState();
  if (isCluster) return children;
  return (
    <Viewed view={status}>
      {() => <EmptyState icon={Database} title={t("needsCluster")} hint={t("needsClusterHint")} />}
    </Viewed>
  );
}
