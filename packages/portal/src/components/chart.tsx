// A chart of values over time. uPlot draws the lines and axes; the legend is ordinary text.

import { ColorSwatch, Group, Text, useComputedColorScheme, VisuallyHidden } from "@mantine/core";
import type { ApiHistorySeries } from "@sampan/registry/schema";
import { type ReactNode, useEffect, useMemo, useRef, useState } from "react";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { defineMessages, useLanguage } from "../i18n/messages.ts";
import { type ChartFormats, createChartFormats, isolatedPoints } from "./chart-values.ts";

export type ChartUnit = ApiHistorySeries["unit"];

export interface ChartSeries {
  readonly label: string;
  /** A null is a gap. */
  readonly values: readonly (number | null)[];
  /** By default the series take the colours in turn. */
  readonly color?: ChartColor;
}

export interface TimeChartProps {
  readonly title: string;
  readonly unit: ChartUnit;
  /** The time of the first value. */
  readonly startMs: number;
  readonly stepMs: number;
  readonly series: readonly ChartSeries[];
  /** In pixels, without the title and the legend. */
  readonly height?: number;
}

const { useText } = defineMessages(
  "chart",
  {
    empty: "No data for this period",
    summary: "{{label}} from {{start}} to {{end}}: lowest {{min}}, mean {{mean}}, highest {{max}}.",
  },
  {
    empty: "此时段没有数据",
    summary: "{{label}}，{{start}} 至 {{end}}：最低 {{min}}，平均 {{mean}}，最高 {{max}}。",
  },
);

/** A canvas cannot use CSS variables. */
const palettes = {
  light: { sea: "#148399", orange: "#d9480f", violet: "#7048e8", green: "#2b8a3e", red: "#c92a2a" },
  dark: { sea: "#4fb9cb", orange: "#ffa94d", violet: "#b197fc", green: "#69db7c", red: "#ff8787" },
};
const axisColors = {
  light: { text: "#59636e", grid: "#e9ecef" },
  dark: { text: "#9ba7b5", grid: "#29333f" },
};
export type ChartColor = keyof typeof palettes.light;
const colorOrder = Object.keys(palettes.light) as ChartColor[];
const axisFont = "11px system-ui, sans-serif";

export function TimeChart(props: TimeChartProps): ReactNode {
  const { title, unit, startMs, stepMs, series, height = 160 } = props;
  const t = useText();
  const language = useLanguage();
  const scheme = useComputedColorScheme("light", { getInitialValueInEffect: false });
  const formats = useMemo(() => createChartFormats(language, unit), [language, unit]);
  const [pointed, setPointed] = useState<number | null>(null);
  const colors = series.map(
    ({ color }, at) => palettes[scheme][color ?? colorOrder[at % colorOrder.length] ?? "sea"],
  );
  const length = Math.max(0, ...series.map(({ values }) => values.length));
  const times = Array.from({ length }, (_, at) => startMs + at * stepMs);
  const latest = times.findLastIndex((_, at) => series.some(({ values }) => values[at] != null));
  const shown = pointed ?? latest;
  const columns = series.map(({ values }) => times.map((_, at) => values[at] ?? null));
  return (
    <figure style={{ margin: 0, minWidth: 0 }}>
      <Group component="figcaption" justify="space-between" gap="xs" wrap="nowrap">
        <Text span size="sm" fw={600}>
          {title}
        </Text>
        <Text span size="xs" c="dimmed" className="nowrap">
          {latest >= 0 && formats.moment(startMs + shown * stepMs, stepMs)}
        </Text>
      </Group>
      {latest < 0 ? (
        <Group h={height} justify="center" c="dimmed" fz="sm">
          {t("empty")}
        </Group>
      ) : (
        <Plot
          {...{ colors, formats, height, scheme }}
          data={[times, ...columns]}
          onPoint={setPointed}
        />
      )}
      <Group gap="md" mih={20} style={{ rowGap: 0 }}>
        {series.map(({ label, values }, at) => {
          const known = values.filter((value) => value !== null);
          const value = values[shown] ?? null;
          return (
            <Group key={label} gap={6} wrap="nowrap" fz="xs" pos="relative">
              <ColorSwatch color={colors[at] ?? ""} size={10} withShadow={false} />
              <span>{label}</span>
              <b className="nowrap">{value === null ? "—" : formats.value(value)}</b>
              {known.length > 0 && (
                <VisuallyHidden>
                  {t("summary", {
                    label,
                    start: formats.moment(startMs, stepMs),
                    end: formats.moment(startMs + latest * stepMs, stepMs),
                    min: formats.value(Math.min(...known)),
                    mean: formats.value(known.reduce((sum, each) => sum + each) / known.length),
                    max: formats.value(Math.max(...known)),
                  })}
                </VisuallyHidden>
              )}
            </Group>
          );
        })}
      </Group>
    </figure>
  );
}

interface PlotProps {
  readonly data: uPlot.AlignedData;
  readonly colors: readonly string[];
  readonly formats: ChartFormats;
  readonly height: number;
  readonly scheme: keyof typeof palettes;
  /** Receives the index of the values under the pointer, or null when it leaves. */
  readonly onPoint: (index: number | null) => void;
}

/** Screen readers skip it, because the legend has a summary of each series. */
function Plot({ data, colors, formats, height, scheme, onPoint }: PlotProps): ReactNode {
  const frame = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot | null>(null);
  // The arrays are new at each render, so the effects depend on their text.
  const [colorList, dataJson] = [colors.join(), JSON.stringify(data)];
  useEffect(() => {
    const element = frame.current;
    if (element === null) return;
    const options = optionsOf({ colors: colorList.split(","), formats, height, scheme, onPoint });
    const created = new uPlot({ ...options, width: element.clientWidth }, undefined, element);
    const observer = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height }),
    );
    observer.observe(element);
    setPlot(created);
    return () => {
      observer.disconnect();
      created.destroy();
      onPoint(null);
    };
  }, [colorList, formats, height, scheme, onPoint]);
  useEffect(() => plot?.setData(JSON.parse(dataJson)), [plot, dataJson]);
  // Without the containment, the canvas would keep its column from becoming narrower.
  return <div ref={frame} aria-hidden style={{ height, contain: "strict" }} />;
}

function optionsOf(props: Omit<PlotProps, "data">): Omit<uPlot.Options, "width"> {
  const { colors, formats, height, scheme, onPoint } = props;
  const { text, grid } = axisColors[scheme];
  const axis = {
    stroke: text,
    font: axisFont,
    grid: { stroke: grid, width: 1 },
    ticks: { show: false },
  };
  return {
    height,
    ms: 1,
    padding: [10, 20, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    scales: {
      // uPlot would stretch a single point over a thousand days.
      x: { range: (_, min, max) => (min === max ? [min - 1_000, max + 1_000] : [min, max]) },
      y: { range: (_, __, max) => [0, max > 0 ? max * 1.1 : formats.emptyMax] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 70,
        values: (_, times) =>
          times.map((ms) => formats.tick(ms, (times[1] ?? ms + 60_000) - (times[0] ?? ms))),
      },
      {
        ...axis,
        size: 72,
        space: 28,
        incrs: formats.increments,
        values: (_, values) => values.map(formats.value),
      },
    ],
    series: [
      {},
      ...colors.map(
        (color, at): uPlot.Series => ({
          stroke: color,
          width: 1.5,
          ...(at === 0 && { fill: `${color}1f` }),
          points: {
            show: false,
            size: 5,
            fill: color,
            filter: ({ data }, index) => isolatedPoints(data[index] ?? []),
          },
        }),
      ),
    ],
  };
}
