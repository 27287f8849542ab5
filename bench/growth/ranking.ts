// Ranks the calls by their cost on the tenfold installation, and by how that cost has grown.

import type { Cost } from "./call.ts";

export interface Measured {
  readonly name: string;
  readonly isBulk: boolean;
  readonly small: Cost;
  readonly large: Cost;
}

/**
 * Each is added to both figures before they are compared, so that a few more of something cheap, or the
 * noise of a timer, are no growth.
 */
const allowances = { cpuMs: 10, requests: 3, reads: 10, keys: 30 } as const;
/** A call grows faster than its result if its excess is above this. */
export const excessMax = 2;

/** Returns the growth of the fastest growing figure, divided by the growth of the result. */
export function excessOf({ small, large }: Measured): number {
  const names = Object.keys(allowances) as (keyof typeof allowances)[];
  const growths = names.map(
    (name) => (large[name] + allowances[name]) / (small[name] + allowances[name]),
  );
  return Math.max(...growths) / Math.max(1, large.resultSize / Math.max(1, small.resultSize));
}

/** Sorts the worst first, by the sum of the places in CPU time, requests of both kinds, and excess. */
export function rank(all: readonly Measured[]): Measured[] {
  const figures: ((each: Measured) => number)[] = [
    ({ large }) => large.cpuMs,
    ({ large }) => large.requests + large.reads,
    // Calls that grow like their result share a place.
    (each) => Math.max(1, Math.round(excessOf(each))),
  ];
  const columns = figures.map((figure) => all.map(figure));
  const places = (at: number) =>
    columns.reduce((sum, column) => sum + column.filter((x) => x > (column[at] ?? 0)).length, 0);
  return all
    .map((each, at) => ({ each, places: places(at) }))
    .sort((a, b) => a.places - b.places)
    .map(({ each }) => each);
}

export function renderRanking(ranked: readonly Measured[]): string {
  const names = ["cpuMs", "requests", "reads", "keys", "resultSize"] as const;
  const line = (cells: readonly string[], name: string) =>
    `${cells.map((cell) => cell.padStart(14)).join("")}  ${name}`;
  const lines = ranked.map((each) => {
    const pairs = names.map(
      (name) => `${Math.round(each.small[name])}→${Math.round(each.large[name])}`,
    );
    return line([...pairs, excessOf(each).toFixed(1)], each.name);
  });
  const head = ["CPU ms", "requests", "store reads", "keys read", "result", "excess"];
  return [line(head, "call (small→tenfold)"), ...lines].join("\n");
}
