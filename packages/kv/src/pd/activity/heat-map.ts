// Puts the columns of a span on one key axis, and names the regions that have each range now.

import type { Clock } from "@sampan/env";
import {
  type HeatFigure,
  type HeatMapReply,
  type HeatRange,
  type HeatSpan,
  heatFigures,
  type ReadableKey,
} from "../../health/activity-replies.ts";
import type { Keyspaces } from "../keyspaces.ts";
import { Pacer } from "../pacer.ts";
import type { Regions } from "../regions.ts";
import { groupRanges, joinAxes, spread, sumGroups } from "./heat.core.ts";
import { type Column, type HeatColumns, heatSpans, rangesMax } from "./heat-columns.ts";
import { keyspacesOfRanges } from "./range-keyspaces.ts";
import { type KeyFormat, readableKey } from "./readable-key.ts";

const hottestMax = 10;
const regionIdsMax = 4;
const columnsPerTurn = 16;
const digits = 3;

export interface HeatMapDeps {
  readonly columns: HeatColumns;
  readonly regions: Regions;
  readonly format: KeyFormat;
  readonly keyspaces: Keyspaces;
}

export async function readHeatMap(
  clock: Clock,
  deps: HeatMapDeps,
  { figure, span }: { readonly figure: HeatFigure; readonly span: HeatSpan },
): Promise<HeatMapReply> {
  const { columns: length, stepMs } = heatSpans[span];
  const pacer = new Pacer(clock, columnsPerTurn);
  const first = Math.floor(clock.now() / stepMs) - length + 1;
  const stored: (Column | null)[] = [];
  await pacer.each(new Array(length).keys(), (at) =>
    stored.push(deps.columns.get(span, first + at)),
  );
  const fine = joinAxes(stored.map((column) => column?.axis ?? []));
  const ratesOf = (column: Column) =>
    spread(column, heatFigures.indexOf(figure), fine).map((sum) => sum / column.samples);

  // Ranges are weighed by their peaks, so that a short burst stays narrow too.
  let peaks = new Float64Array(fine.length);
  await pacer.each(stored, (column) => {
    if (column !== null) peaks = ratesOf(column).map((rate, at) => Math.max(rate, peaks[at] ?? 0));
  });
  const starts = groupRanges(peaks, rangesMax);
  const columns: number[][] = [];
  await pacer.each(stored, (column) =>
    columns.push(column === null ? [] : sumGroups(ratesOf(column), starts).map(rounded)),
  );
  const keys = starts.map((at) => Buffer.from(fine[at] ?? "", "latin1"));
  const overlaps =
    deps.format.apiVersion === "v2" ? keyspacesOfRanges(keys, deps.keyspaces.list(0, 0)) : [];
  return {
    figure,
    span,
    start_time: new Date(first * stepMs).toISOString(),
    step_seconds: stepMs / 1_000,
    ranges: keys.map((key, at) => ({
      ...describeRange(deps, key, keys[at + 1] ?? null),
      ...overlaps[at],
    })),
    columns,
    hottest: hottestOf(columns.filter((column) => column.length > 0)),
  };
}

function describeRange(deps: HeatMapDeps, start: Buffer, end: Buffer | null): HeatRange {
  const { regions } = deps;
  const found = regions.isBootstrapped ? regions.scan(start, end, regionIdsMax + 1) : [];
  const shown = found.slice(0, regionIdsMax);
  return {
    start_key: describeKey(deps, start),
    end_key: describeKey(deps, end ?? Buffer.alloc(0)),
    region_ids: shown.map(({ id }) => id),
    more_regions: found.length > regionIdsMax,
    leader_stores: [...new Set(shown.flatMap((region) => regions.stateOf(region).leader ?? []))],
  };
}

function describeKey({ format, keyspaces }: HeatMapDeps, regionKey: Buffer): ReadableKey {
  const key = readableKey(regionKey, format);
  const keyspace = key.keyspace_id === undefined ? null : keyspaces.byId(key.keyspace_id);
  return keyspace === null ? key : { ...key, keyspace: keyspace.name };
}

function hottestOf(columns: readonly number[][]): HeatMapReply["hottest"] {
  return (columns.at(-1) ?? [])
    .map((latest, range) => {
      const rates = columns.map((column) => column[range] ?? 0);
      const average = rounded(rates.reduce((sum, rate) => sum + rate, 0) / rates.length);
      return { range, peak: Math.max(...rates), average, latest };
    })
    .filter(({ peak }) => peak > 0)
    .sort((a, b) => b.peak - a.peak)
    .slice(0, hottestMax);
}

function rounded(rate: number): number {
  return Number(Number(rate.toPrecision(digits)).toFixed(digits));
}
