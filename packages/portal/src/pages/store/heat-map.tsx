// Draws traffic over keys and time. The canvas has one pixel for each cell; all text is ordinary HTML.

import { Group, Paper, Text, useComputedColorScheme } from "@mantine/core";
import type { ApiKvHeatMap } from "@sampan/registry/schema";
import { type MouseEvent, type ReactNode, useEffect, useRef, useState } from "react";
import type { ChartFormats } from "../../components/chart-values.ts";
import { heatColor, legendGradient, legendValues } from "./heat-colors.ts";
import { useText } from "./heat-messages.ts";
import { useRangeNames } from "./range-names.ts";

export interface HeatMapProps {
  readonly map: ApiKvHeatMap;
  readonly formats: ChartFormats;
  /** An index into `map.ranges`. */
  readonly selected: number | undefined;
  readonly onSelect: (range: number) => void;
}

/** Both are fractions of the canvas, from its top left corner. */
interface Point {
  readonly x: number;
  readonly y: number;
}

const keyLabelsMax = 16;
const timeLabels = 4;

const percent = (fraction: number): string => `${100 * fraction}%`;
const indexAt = (fraction: number, count: number): number =>
  Math.max(0, Math.min(Math.floor(fraction * count), count - 1));

function pointOf({ currentTarget, clientX, clientY }: MouseEvent): Point {
  const { left, top, width, height } = currentTarget.getBoundingClientRect();
  return { x: (clientX - left) / width, y: (clientY - top) / height };
}

export function HeatMap({ map, formats, selected, onSelect }: HeatMapProps): ReactNode {
  const t = useText();
  const nameOf = useRangeNames();
  const scheme = useComputedColorScheme("light", { getInitialValueInEffect: false });
  const canvas = useRef<HTMLCanvasElement>(null);
  const [point, setPoint] = useState<Point | null>(null);
  const { columns, ranges } = map;
  const highest = map.hottest[0]?.peak ?? 0;
  useEffect(() => {
    const context = canvas.current?.getContext("2d");
    if (!context) return;
    context.clearRect(0, 0, context.canvas.width, context.canvas.height);
    // An empty column stays transparent, and shows the hatching behind the canvas.
    for (const [x, column] of columns.entries()) {
      for (const [y, value] of column.entries()) {
        context.fillStyle = heatColor(scheme, value, highest);
        context.fillRect(x, y, 1, 1);
      }
    }
  }, [columns, highest, scheme]);

  const rowsPerLabel = Math.ceil(ranges.length / keyLabelsMax);
  const keyAxis = ranges.map((range, row) => {
    // The selected range always has a label, in place of its neighbours'.
    const isFree = selected === undefined || Math.abs(row - selected) >= rowsPerLabel;
    if (row !== selected && !(isFree && row % rowsPerLabel === 0)) return null;
    const top = percent((row + 0.5) / ranges.length);
    return (
      <span key={top} style={{ top }} data-selected={row === selected || undefined}>
        {nameOf(range).start}
      </span>
    );
  });
  const [startMs, stepMs] = [Date.parse(map.start_time), map.step_seconds * 1000];
  const timeAxis = Array.from({ length: timeLabels + 1 }, (_, at) => {
    const timeMs = startMs + (at / timeLabels) * columns.length * stepMs;
    return <span key={timeMs}>{formats.tick(timeMs, stepMs)}</span>;
  });
  return (
    <div className="heat-map">
      <div className="heat-keys" aria-hidden>
        {keyAxis}
      </div>
      <div className="heat-plot heat-gap">
        <canvas
          ref={canvas}
          role="img"
          aria-label={t("mapLabel")}
          width={columns.length}
          height={ranges.length}
          onPointerMove={(event) => setPoint(pointOf(event))}
          onPointerLeave={() => setPoint(null)}
          onClick={(event) => onSelect(indexAt(pointOf(event).y, ranges.length))}
        />
        {selected !== undefined && (
          <div
            className="heat-selection"
            style={{ top: percent(selected / ranges.length), height: percent(1 / ranges.length) }}
          />
        )}
        {point && <CellTooltip {...{ map, formats, point }} />}
      </div>
      <div className="heat-times" aria-hidden>
        {timeAxis}
      </div>
      <Group className="heat-legend" align="flex-start" justify="space-between" gap="sm">
        <div style={{ flex: "0 1 18rem" }}>
          <div className="heat-scale" style={{ background: legendGradient(scheme) }} />
          <Group justify="space-between" gap="xs" wrap="nowrap" className="nowrap">
            {[...new Set(legendValues(highest))].map((value) => (
              <span key={value}>{formats.value(value)}</span>
            ))}
          </Group>
        </div>
        <Group gap={6} wrap="nowrap">
          <div className="heat-scale heat-gap" style={{ width: 24 }} />
          {t("notRecorded")}
        </Group>
      </Group>
    </div>
  );
}

function CellTooltip(props: Pick<HeatMapProps, "map" | "formats"> & { point: Point }): ReactNode {
  const { map, formats, point } = props;
  const t = useText();
  const nameOf = useRangeNames();
  const [column, row] = [indexAt(point.x, map.columns.length), indexAt(point.y, map.ranges.length)];
  const range = map.ranges[row];
  if (range === undefined) return null;
  const { start, end } = nameOf(range);
  const value = map.columns[column]?.[row];
  const stepMs = map.step_seconds * 1000;
  // It opens towards the middle of the map, so that it stays on the screen.
  const place = {
    ...(point.x < 0.5 ? { left: percent(point.x) } : { right: percent(1 - point.x) }),
    ...(point.y < 0.5 ? { top: percent(point.y) } : { bottom: percent(1 - point.y) }),
  };
  return (
    <Paper role="tooltip" withBorder shadow="md" p="xs" className="heat-tooltip" style={place}>
      <Text size="sm" fw={600}>
        {value === undefined ? t("notRecorded") : formats.value(value)}
      </Text>
      <Text size="xs" className="wrap-anywhere">
        {start}
      </Text>
      <Text size="xs" c="dimmed" className="wrap-anywhere">
        {end}
      </Text>
      <Text size="xs" c="dimmed">
        {formats.moment(Date.parse(map.start_time) + column * stepMs, stepMs)}
      </Text>
    </Paper>
  );
}
