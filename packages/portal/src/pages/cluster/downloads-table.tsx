// The layers and files that nodes are downloading or seeding.

import { Badge, Progress, Stack, Text } from "@mantine/core";
import type { ApiP2pDownload } from "@sampan/registry/schema";
import { Download } from "lucide-react";
import type { ReactNode } from "react";
import { usePage } from "../../api/queries.ts";
import { type Column, DataTable } from "../../components/data-table.tsx";
import { contains, useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { ShortDigest, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { live, percent } from "./figures.ts";
import { useText } from "./messages.ts";
import { TrafficCell } from "./traffic.tsx";

export function DownloadsTable(): ReactNode {
  const t = useText();
  const common = useCommonText();
  const format = useFormats();
  const list = useListState({ prefix: "downloads_" });
  const query = { ...list.query, q: contains("source", list.search) };
  const downloads = usePage("GET /system/p2p/downloads", { ...live, query });
  const columns: Column<ApiP2pDownload>[] = [
    { title: t("layer"), sort: "source", cell: (row) => <DownloadName download={row} /> },
    { title: common("status"), width: 150, cell: (row) => <DownloadState download={row} /> },
    {
      title: common("size"),
      sort: "size",
      align: "right",
      visibleFrom: "sm",
      cell: ({ size }) => <span className="nowrap">{format.bytes(size)}</span>,
    },
    {
      title: t("nodes"),
      sort: "nodes",
      align: "right",
      visibleFrom: "md",
      cell: ({ nodes }) => format.number(nodes),
    },
    {
      title: common("started"),
      sort: "start_time",
      visibleFrom: "lg",
      cell: (row) => <Time value={row.start_time} />,
    },
    {
      title: t("received"),
      width: 250,
      visibleFrom: "sm",
      cell: (row) => <TrafficCell traffic={row.received_bytes} />,
    },
  ];
  return (
    <Section title={t("downloads")} bare>
      <Toolbar list={list} placeholder={t("filterRepository")} />
      <DataTable
        label={t("downloads")}
        query={downloads}
        list={list}
        columns={columns}
        rowKey={({ digest }) => digest}
        empty={<EmptyState icon={Download} title={t("noDownloads")} hint={t("noDownloadsHint")} />}
      />
    </Section>
  );
}

function DownloadName({ download }: { readonly download: ApiP2pDownload }): ReactNode {
  const t = useText();
  const { repository, digest, url } = download;
  return (
    <div className="wrap-anywhere">
      <Text size="sm" fw={500}>
        {url ?? repository.slice(repository.indexOf("/") + 1)}
      </Text>
      <Text size="xs" c="dimmed">
        {url === undefined ? (
          <>
            <ShortDigest digest={digest} /> · {repository.split("/", 1)[0]}
          </>
        ) : (
          t("file")
        )}
      </Text>
    </div>
  );
}

function DownloadState({ download }: { readonly download: ApiP2pDownload }): ReactNode {
  const t = useText();
  const count = download.downloading_nodes;
  if (count === 0) {
    if (download.source_failing) return <Badge color="red">{t("sourceFailing")}</Badge>;
    if (download.nodes === 0) return <Badge color="gray">{t("idle")}</Badge>;
    return <Badge color="green">{t("seeding")}</Badge>;
  }
  const done = Math.floor(percent(download.downloading_bytes, count * download.size));
  return (
    <Stack gap={4}>
      <Progress value={done} size={6} color="blue" aria-label={t("downloadProgress")} />
      <Text size="xs" c="dimmed" className="nowrap">
        {t("downloading", { count, share: `${done}%` })}
      </Text>
    </Stack>
  );
}
