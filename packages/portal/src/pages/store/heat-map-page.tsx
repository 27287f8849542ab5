// /admin/store/heat-map: traffic over keys and time, the hottest ranges, and commands for one range.

import "./store.css";
import { Anchor, Grid, Paper, SegmentedControl, Stack, Text } from "@mantine/core";
import {
  type ApiKvHeatMap,
  type ApiKvHeatRange,
  type ApiKvHotRange,
  heatFigures,
  heatSpans,
} from "@sampan/registry/schema";
import { Flame } from "lucide-react";
import { type ReactNode, useMemo, useState } from "react";
import { createChartFormats } from "../../components/chart-values.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { useLanguage } from "../../i18n/messages.ts";
import { pdUrlOf, regionCommand, type Scan, scansOf, splitCommand } from "./commands.ts";
import { HeatMap, type HeatMapProps } from "./heat-map.tsx";
import { useText } from "./heat-messages.ts";
import { rangeId, useRangeNames } from "./range-names.ts";
import { OnlyInCluster, useStoreState } from "./store-layout.tsx";
import { Command } from "./store-values.tsx";
import { useView, Viewed } from "./view.tsx";

/** Stores report their traffic every 10 s. */
const pollMs = 5_000;

export function HeatMapPage(): ReactNode {
  return (
    <OnlyInCluster>
      <Traffic />
    </OnlyInCluster>
  );
}

function Traffic(): ReactNode {
  const t = useText();
  const url = useListState();
  const figure = heatFigures.find((each) => each === url.get("figure")) ?? "written_bytes";
  const span = heatSpans.find((each) => each === url.get("span")) ?? "hour";
  const view = useView("GET /system/kv/heat-map", { query: { figure, span }, pollMs });
  const [chosenId, choose] = useState<string | null>(null);
  const controls = (
    <>
      <SegmentedControl
        size="xs"
        aria-label={t("figure")}
        data={heatFigures.map((value) => ({ value, label: t(value) }))}
        value={figure}
        onChange={(value) => url.set({ figure: value })}
      />
      <SegmentedControl
        size="xs"
        aria-label={t("span")}
        data={heatSpans.map((value) => ({ value, label: t(value) }))}
        value={span}
        onChange={(value) => url.set({ span: value })}
      />
    </>
  );
  return (
    <Section title={t("title")} description={t("description")} actions={controls} bare>
      <Viewed view={view}>{(map) => <MapAndRanges {...{ map, chosenId, choose }} />}</Viewed>
    </Section>
  );
}

interface MapAndRangesProps {
  readonly map: ApiKvHeatMap;
  /** If it is null or that range is gone, the hottest range is selected. */
  readonly chosenId: string | null;
  readonly choose: (id: string | null) => void;
}

function MapAndRanges({ map, chosenId, choose }: MapAndRangesProps): ReactNode {
  const language = useLanguage();
  const unit = map.figure.endsWith("_bytes") ? "bytes-per-second" : "per-second";
  const formats = useMemo(() => createChartFormats(language, unit), [language, unit]);
  const ids = map.ranges.map(rangeId);
  const chosen = chosenId === null ? -1 : ids.indexOf(chosenId);
  const selected = chosen >= 0 ? chosen : map.hottest[0]?.range;
  const range = map.ranges[selected ?? -1];
  const props = { map, formats, selected, onSelect: (at: number) => choose(ids[at] ?? null) };
  return (
    <Grid>
      <Grid.Col span={{ base: 12, lg: 7 }}>
        <Stack>
          <Paper withBorder p="md">
            <HeatMap {...props} />
          </Paper>
          {range && <SelectedRange range={range} />}
        </Stack>
      </Grid.Col>
      <Grid.Col span={{ base: 12, lg: 5 }}>
        <HottestRanges {...props} />
      </Grid.Col>
    </Grid>
  );
}

function HottestRanges({ map, formats, selected, onSelect }: HeatMapProps): ReactNode {
  const t = useText();
  const nameOf = useRangeNames();
  const rangeCell = (hot: ApiKvHotRange): ReactNode => {
    const range = map.ranges[hot.range];
    if (range === undefined) return null;
    const { start, end } = nameOf(range);
    const isSelected = hot.range === selected;
    return (
      <div className="wrap-anywhere">
        <Anchor
          component="button"
          ta="left"
          fw={isSelected ? 700 : undefined}
          aria-pressed={isSelected}
          onClick={() => onSelect(hot.range)}
        >
          {start}
        </Anchor>
        <Text size="xs" c="dimmed">
          {end}
        </Text>
      </div>
    );
  };
  const columns: Column<ApiKvHotRange>[] = [
    { title: t("hottest"), cell: rangeCell },
    {
      title: t("peak"),
      align: "right",
      cell: ({ peak, average }) => (
        <div className="nowrap">
          {formats.value(peak)}
          <Text size="xs" c="dimmed">
            {t("average", { value: formats.value(average) })}
          </Text>
        </div>
      ),
    },
    {
      title: t("latest"),
      align: "right",
      cell: ({ latest }) => <span className="nowrap">{formats.value(latest)}</span>,
    },
  ];
  return (
    <LocalTable
      label={t("hottest")}
      rows={map.hottest}
      columns={columns}
      rowKey={({ range }) => range}
      empty={<EmptyState icon={Flame} title={t("noTraffic")} hint={t("noTrafficHint")} />}
    />
  );
}

function SelectedRange({ range }: { readonly range: ApiKvHeatRange }): ReactNode {
  const t = useText();
  const { start, end, regions } = useRangeNames()(range);
  const pdUrl = pdUrlOf(useStoreState().status.data?.cluster);
  const scans = scansOf(pdUrl, range);
  const labelOf = ({ part }: Scan): string => {
    if (part && part.name === undefined) return t("listKeysInKeyspace", { id: part.id });
    if (!part || scans.length === 1) return t("listKeys");
    return t(part.raw ? "listRawKeys" : "listTxnKeys", { name: part.name ?? "" });
  };
  const stores = range.leader_stores ?? [];
  const leaders = t("leaders", { count: stores.length, ids: stores.join(", ") });
  const [id] = range.region_ids;
  return (
    <Section
      title={t("selected")}
      description={
        <div className="wrap-anywhere">
          <div>{scans.length === 0 ? t("keysHidden") : `${start} ${end}`}</div>
          {stores.length > 0 ? `${regions} · ${leaders}` : regions}
        </div>
      }
    >
      <Stack gap="sm">
        {scans.map((scan) => (
          <Command
            key={`${scan.part?.id} ${scan.part?.raw}`}
            label={labelOf(scan)}
            text={scan.command}
          />
        ))}
        {range.more_keyspaces && (
          <Text size="sm" c="dimmed">
            {t("moreKeyspaces")}
          </Text>
        )}
        {id !== undefined && (
          <>
            <Command label={t("showRegion", { id })} text={regionCommand(pdUrl, id)} />
            <Command label={t("splitRegion", { id })} text={splitCommand(pdUrl, id)} />
          </>
        )}
      </Stack>
    </Section>
  );
}
