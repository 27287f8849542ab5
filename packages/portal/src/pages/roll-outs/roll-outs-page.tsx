// /admin/roll-outs: the images that nodes have pulled, and how far each has got.

import { Anchor, Stack, Text } from "@mantine/core";
import type { ApiRollOut } from "@sampan/registry/schema";
import { Rocket, Unplug } from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { ShortDigest, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { live } from "../cluster/figures.ts";
import { CountsBar, RollOutBadge, totalOf, useImageName } from "./counts.tsx";
import { useText } from "./messages.ts";
import { SupernodeAlert, useSupernodes } from "./supernode-alert.tsx";

export function RollOutsPage(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes, number } = useFormats();
  const nameOf = useImageName();
  const list = useListState();
  const { page, page_size } = list.query;
  const query = { page, page_size, search: list.search };
  const rollOuts = usePage("GET /p2p/roll-outs", { ...live, query });
  const hasNoSupernode = useSupernodes()?.length === 0;
  const columns: Column<ApiRollOut>[] = [
    {
      title: t("image"),
      cell: (row) => (
        <div className="wrap-anywhere">
          <Anchor component={Link} to={`/admin/roll-outs/${row.id}`} size="sm" fw={500}>
            {nameOf(row)}
          </Anchor>
          <Text size="xs" c="dimmed">
            <ShortDigest digest={row.digest} />
            {row.size > 0 && ` · ${bytes(row.size)}`}
            {row.registry && ` · ${row.registry}`}
          </Text>
        </div>
      ),
    },
    { title: common("status"), visibleFrom: "sm", cell: (row) => <RollOutBadge rollOut={row} /> },
    {
      title: t("nodes"),
      width: "20%",
      cell: (row) => (
        <Stack gap={4}>
          <CountsBar rollOut={row} size={6} />
          <Text size="xs" c="dimmed">
            {t("reached", { done: row.counts.done, count: totalOf(row) })}
          </Text>
        </Stack>
      ),
    },
    ...(["pulling", "failed"] as const).map(
      (state): Column<ApiRollOut> => ({
        title: t(state),
        align: "right",
        visibleFrom: "sm",
        cell: ({ counts }) => number(counts[state]),
      }),
    ),
    {
      title: t("fromOrigin"),
      align: "right",
      visibleFrom: "lg",
      cell: (row) => (
        <span className="nowrap">
          {row.bytes.from_origin_incomplete ? t("unknown") : bytes(row.bytes.from_origin)}
        </span>
      ),
    },
    {
      title: t("lastActivity"),
      visibleFrom: "md",
      cell: (row) => <Time value={row.update_time} />,
    },
  ];
  const empty = hasNoSupernode ? (
    <EmptyState icon={Unplug} title={t("noSupernode")} hint={t("noSupernodeHint")}>
      <Anchor component={Link} to="/admin/p2p" size="sm">
        {t("setUp")}
      </Anchor>
    </EmptyState>
  ) : (
    <EmptyState icon={Rocket} title={t("none")} hint={t("noneHint")} />
  );
  return (
    <>
      <PageHeader title={t("title")} description={t("description")} />
      <SupernodeAlert />
      <Toolbar list={list} placeholder={t("filter")} />
      <DataTable
        label={t("title")}
        query={rollOuts}
        list={list}
        columns={columns}
        rowKey={({ id }) => id}
        empty={empty}
      />
    </>
  );
}
