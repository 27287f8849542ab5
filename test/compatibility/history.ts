// Compares the charts of the last hour with the points that a release showed.

import assert from "node:assert/strict";
import type { Send } from "./registry-client.ts";

/** The values by series and by the time at which their step starts. */
export type RecordedHistory = Readonly<Record<string, Readonly<Record<string, number>>>>;

export interface Chart {
  readonly startMs: number;
  readonly stepMs: number;
  readonly series: readonly { readonly name: string; readonly values: readonly unknown[] }[];
}

export function assertHistory({ startMs, stepMs, series }: Chart, recorded: RecordedHistory): void {
  const points = Object.entries(recorded).flatMap(([name, values]) =>
    Object.entries(values).map(([time, value]) => ({ name, time, value })),
  );
  assert.ok(points.length > 0, "the archive has no history");
  for (const { name, time, value } of points) {
    const values = series.find((each) => each.name === name)?.values;
    assert.equal(values?.[(Date.parse(time) - startMs) / stepMs], value, `${name} at ${time}`);
  }
}

/** Reads the chart of a part, such as `swarm`, from a registry. */
export async function readChart(send: Send, part: string): Promise<Chart> {
  const chart = (await send("GET", `system/history/${part}?span=hour`)).json();
  return { ...chart, startMs: Date.parse(chart.start_time), stepMs: chart.step_seconds * 1000 };
}
