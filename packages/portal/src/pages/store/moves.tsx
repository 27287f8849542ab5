// The stores that are draining or filling, with the time left, and the regions that are moving now.

import { Badge, Paper, Stack, Text } from "@mantine/core";
import type { ApiKvMoves, ApiKvRegionMove, ApiKvStoreMove } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { NoValue, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { useText } from "./messages.ts";
import { useView, Viewed } from "./view.tsx";

export function Moves(): ReactNode {
  const t = useText();
  return (
    <Section title={t("moves")} bare>
      <Viewed view={useView("GET /system/kv/moves")}>
        {(moves) => (
          <Stack gap="sm">
            {moves.stores.length > 0 && <StoreMoves moves={moves.stores} />}
            {moves.region_count > 0 && <RegionMoves moves={moves} />}
            {moves.stores.length === 0 && moves.region_count === 0 && (
              <Paper withBorder p="md" c="dimmed" fz="sm">
                {t("noMoves")}
              </Paper>
            )}
          </Stack>
        )}
      </Viewed>
    </Section>
  );
}

function StoreMoves({ moves }: { readonly moves: readonly ApiKvStoreMove[] }): ReactNode {
  const t = useText();
  const { bytes, duration } = useFormats();
  const timeLeft = ({ kind, left, seconds_left, stores_needed = 0 }: ApiKvStoreMove): ReactNode => {
    if (stores_needed > 0) {
      return (
        <Text span inherit c="var(--mantine-color-orange-text)">
          {kind === "evicting" ? t("leadersStuck") : t("storesNeeded", { count: stores_needed })}
        </Text>
      );
    }
    if (left === 0) return <NoValue />;
    if (seconds_left === undefined) return t("noProgress");
    return t("about", { duration: duration(seconds_left * 1000) });
  };
  const columns: Column<ApiKvStoreMove>[] = [
    { title: t("store"), cell: ({ store_id }) => t("storeName", { id: store_id }) },
    {
      title: t("move"),
      cell: ({ kind }) => <Badge color={kind === "filling" ? "blue" : "yellow"}>{t(kind)}</Badge>,
    },
    {
      title: t("left"),
      cell: ({ kind, left, bytes_left }) =>
        t(kind === "evicting" ? "leaderCount" : "regionCount", { count: left }) +
        (bytes_left === undefined ? "" : ` · ${bytes(bytes_left)}`),
    },
    { title: t("timeLeft"), cell: timeLeft },
  ];
  return (
    <LocalTable
      label={t("moves")}
      rows={moves}
      list={useListState({ prefix: "moves_" })}
      columns={columns}
      rowKey={({ store_id, kind }) => `${store_id} ${kind}`}
      empty={null}
    />
  );
}

/** The list is folded, because its rows come and go every few seconds. */
function RegionMoves({ moves }: { readonly moves: ApiKvMoves }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes } = useFormats();
  const store = (id: number | undefined) =>
    id === undefined ? <NoValue /> : t("storeName", { id });
  const columns: Column<ApiKvRegionMove>[] = [
    { title: t("region"), cell: ({ region_id }) => region_id },
    { title: t("move"), cell: ({ kind }) => t(`${kind}Move`) },
    { title: t("from"), cell: ({ from_store }) => store(from_store) },
    { title: t("to"), cell: ({ to_store }) => store(to_store) },
    { title: common("size"), align: "right", cell: (row) => bytes(row.bytes) },
  ];
  const title = t("regionsMoving", { count: moves.region_count });
  return (
    <details>
      <Text component="summary" size="sm" py={4} style={{ cursor: "pointer" }}>
        {title}
      </Text>
      <LocalTable
        label={title}
        rows={moves.regions}
        list={useListState({ prefix: "regions_" })}
        columns={columns}
        rowKey={({ region_id }) => region_id}
        empty={null}
      />
    </details>
  );
}
