// The cluster's sites, each with the sums of its stores.

import { Anchor, Badge, Group } from "@mantine/core";
import type { ApiKvSite } from "@sampan/registry/schema";
import { Database } from "lucide-react";
import type { ReactNode } from "react";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { NoValue, useFormats } from "../../components/values.tsx";
import { useText } from "./messages.ts";
import { Share } from "./store-values.tsx";
import { useView, Viewed } from "./view.tsx";

export function Sites(): ReactNode {
  const t = useText();
  return (
    <Section title={t("sites")} description={t("sitesDescription")} bare>
      <Viewed view={useView("GET /system/kv/sites")}>
        {(sites) => <SitesTable sites={sites} />}
      </Viewed>
    </Section>
  );
}

function SitesTable({ sites }: { readonly sites: readonly ApiKvSite[] }): ReactNode {
  const t = useText();
  const { bytes, number } = useFormats();
  const storeList = useListState();
  const share = (field: "bytes" | "regions" | "leaders", format: typeof number) => {
    const highest = Math.max(...sites.map((site) => site[field] ?? 0));
    const cell = ({ [field]: value }: ApiKvSite) =>
      value === undefined ? <NoValue /> : <Share {...{ value, highest }} text={format(value)} />;
    return { title: t(field), align: "right", width: "20%", cell } as const;
  };
  const columns: Column<ApiKvSite>[] = [
    {
      title: t("site"),
      cell: ({ name }) =>
        name === "" ? (
          t("noSite")
        ) : (
          <Anchor
            component="button"
            ta="left"
            className="wrap-anywhere"
            title={t("showStores")}
            onClick={() => storeList.set({ site: name })}
          >
            {name}
          </Anchor>
        ),
    },
    {
      title: t("storesUp"),
      cell: ({ stores: { length }, stores_up }) => (
        <Group gap="xs" wrap="nowrap" className="nowrap">
          {`${number(stores_up)} / ${number(length)}`}
          {stores_up < length && (
            <Badge color={stores_up === 0 ? "red" : "orange"}>
              {t("notUpCount", { value: number(length - stores_up) })}
            </Badge>
          )}
        </Group>
      ),
    },
    share("bytes", bytes),
    share("regions", number),
    share("leaders", number),
  ];
  return (
    <LocalTable
      label={t("sites")}
      rows={sites}
      list={useListState({ prefix: "sites_" })}
      columns={columns}
      rowKey={({ name }) => name}
      empty={<EmptyState icon={Database} title={t("noStores")} />}
    />
  );
}
