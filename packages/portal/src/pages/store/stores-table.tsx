// The cluster's stores in the order of their sites, with the menu that drains each.

import { Badge, Button, Group, Text } from "@mantine/core";
import type { ApiKvStore } from "@sampan/registry/schema";
import { Database, X } from "lucide-react";
import type { ReactNode } from "react";
import { consolePart } from "../../api/console.ts";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { contains, useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { FilterBox } from "../../components/toolbar.tsx";
import { NoValue, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { live } from "../cluster/figures.ts";
import { DrainMenu } from "./drain-menu.tsx";
import { useText } from "./messages.ts";
import { DiskUsage } from "./store-values.tsx";

const stateColors = { up: "green", disconnected: "red", offline: "yellow", tombstone: "gray" };

export function Stores(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes, number } = useFormats();
  const list = useListState({ defaultSort: "site" });
  const site = list.get("site");
  const terms = [site && `site=${encodeURIComponent(site)}`, contains("address", list.search)];
  const q = terms.filter((term) => term !== "").join(",");
  const stores = usePage("GET /system/kv/stores", { ...live, query: { ...list.query, q } });
  const columns: (Column<ApiKvStore> | false)[] = [
    {
      title: t("store"),
      sort: "id",
      cell: ({ id, address, labels }) => (
        <>
          <Text size="sm" fw={500} className="nowrap">
            {t("storeName", { id })}
          </Text>
          <Text size="xs" c="dimmed">
            {[address, ...labels.filter((label) => !label.startsWith("zone="))].join(" · ")}
          </Text>
        </>
      ),
    },
    { title: t("site"), sort: "site", cell: (row) => row.site || <NoValue /> },
    { title: common("status"), sort: "state", cell: (row) => <StoreStatus store={row} /> },
    {
      title: t("bytes"),
      sort: "bytes",
      align: "right",
      cell: (row) =>
        row.bytes === undefined ? <NoValue /> : <span className="nowrap">{bytes(row.bytes)}</span>,
    },
    { title: t("regions"), sort: "regions", align: "right", cell: (row) => number(row.regions) },
    { title: t("leaders"), sort: "leaders", align: "right", cell: (row) => number(row.leaders) },
    { title: t("disk"), width: 200, cell: ({ disk }) => <DiskUsage disk={disk} /> },
    consolePart === null && {
      title: common("actions"),
      align: "right",
      cell: (row) => <DrainMenu store={row} />,
    },
  ];
  const filters = (
    <>
      {site !== "" && (
        <Button
          variant="light"
          rightSection={<X size={14} />}
          onClick={() => list.set({ site: "" })}
        >
          {t("onlySite", { site })}
        </Button>
      )}
      <FilterBox list={list} placeholder={t("filterAddress")} width="14rem" />
    </>
  );
  return (
    <Section title={t("stores")} actions={filters} bare>
      <DataTable
        label={t("stores")}
        query={stores}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={<EmptyState icon={Database} title={site ? common("noMatches") : t("noStores")} />}
      />
    </Section>
  );
}

function StoreStatus({ store }: { readonly store: ApiKvStore }): ReactNode {
  const t = useText();
  const { state, evicted, reachable, last_heartbeat } = store;
  const isSilent = state === "disconnected" || (state === "offline" && reachable === false);
  return (
    <>
      <Group gap={4}>
        <Badge color={stateColors[state]}>{t(state)}</Badge>
        {isSilent && state === "offline" && <Badge color="red">{t("disconnected")}</Badge>}
        {evicted && <Badge color="yellow">{t("evicted")}</Badge>}
      </Group>
      {isSilent && (
        <Text size="xs" c="dimmed">
          {t("lastHeartbeat")} <Time value={last_heartbeat} />
        </Text>
      )}
    </>
  );
}
