// The numbers and times on a chart, in the user's language.

import type { ApiHistorySeries } from "@sampan/registry/schema";
import { createFormats } from "../i18n/format.ts";

export interface ChartFormats {
  value(value: number): string;
  /** The time of one point. */
  moment(timeMs: number, stepMs: number): string;
  /** A label of the time axis, whose labels are `stepMs` apart. */
  tick(timeMs: number, stepMs: number): string;
  /** The distances between grid lines that give round labels, rising. */
  readonly increments: number[];
  /** The top of the axis if all values are zero. */
  readonly emptyMax: number;
}

const decimalIncrements = Array.from({ length: 19 }, (_, at) => at - 6).flatMap((power) =>
  [1, 2, 5].map((digit) => Number(`${digit}e${power}`)),
);
const binaryIncrements = Array.from({ length: 60 }, (_, power) => 2 ** power);

export function createChartFormats(language: string, unit: ApiHistorySeries["unit"]): ChartFormats {
  const { bytes, number } = createFormats(language);
  // One error in two hours must not be shown as zero.
  const small = new Intl.NumberFormat(language, { maximumSignificantDigits: 2 });
  const plain = (value: number) => (value < 1 ? small.format(value) : number(value));
  const perSecond = language.startsWith("zh") ? "/秒" : "/s";
  const values = {
    count: plain,
    bytes,
    "per-second": (value: number) => plain(value) + perSecond,
    "bytes-per-second": (value: number) => bytes(value) + perSecond,
    seconds: (value: number) =>
      (value < 1 ? value * 1000 : value).toLocaleString(language, {
        style: "unit",
        unit: value < 1 ? "millisecond" : "second",
        maximumSignificantDigits: 3,
      }),
  };
  const date = { month: "short", day: "numeric" } as const;
  const timeOf = (stepMs: number): Intl.DateTimeFormatOptions => ({
    hour: "2-digit",
    minute: "2-digit",
    hourCycle: "h23",
    ...(stepMs < 60_000 && { second: "2-digit" }),
  });
  return {
    value: values[unit],
    moment: (timeMs, stepMs) =>
      new Date(timeMs).toLocaleString(language, { ...date, ...timeOf(stepMs) }),
    tick: (timeMs, stepMs) =>
      new Date(timeMs).toLocaleString(language, stepMs < 86_400_000 ? timeOf(stepMs) : date),
    increments: unit.startsWith("bytes")
      ? binaryIncrements
      : decimalIncrements.filter((each) => unit !== "count" || each >= 1),
    emptyMax: unit === "seconds" ? 0.001 : 1,
  };
}

/** Returns the indexes of the values between two gaps, which no line would show. */
export function isolatedPoints(values: ArrayLike<number | null | undefined>): number[] {
  return Array.from(values, (_, at) => at).filter(
    (at) => values[at] != null && values[at - 1] == null && values[at + 1] == null,
  );
}
