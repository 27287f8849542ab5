// The arithmetic of the heat map: traffic by key range, on axes that differ because regions split and merge.
//
// Keys are region keys as latin1 strings, which compare like their bytes. An axis is a sorted list of the
// keys at which ranges start. Its first key is empty, and its last range has no end.

import { heatFigures } from "../../health/activity-replies.ts";

export const figureCount = heatFigures.length;

export interface Heat {
  readonly axis: readonly string[];
  /** The `heatFigures` of the first range, then those of the second, and so on. */
  readonly values: ArrayLike<number>;
}

export const noHeat: Heat = { axis: [""], values: heatFigures.map(() => 0) };

export function joinAxes(axes: readonly Iterable<string>[]): string[] {
  const keys = new Set([""]);
  for (const axis of axes) for (const key of axis) keys.add(key);
  return [...keys].sort();
}

/** Returns the index of the range that has the key. */
export function rangeOf(axis: readonly string[], key: string): number {
  let [low, high] = [0, axis.length - 1];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((axis[middle] ?? "") <= key) low = middle;
    else high = middle - 1;
  }
  return low;
}

/**
 * Returns one figure on a finer axis, which must have all keys of the heat's own. Nothing tells where in a
 * range its traffic was, so its parts get equal shares.
 */
export function spread(
  { axis, values }: Heat,
  figure: number,
  finer: readonly string[],
): Float64Array {
  const parts = new Float64Array(finer.length);
  for (const [at, key] of axis.entries()) {
    const value = values[at * figureCount + figure] ?? 0;
    if (value === 0) continue;
    const next = axis[at + 1];
    const [from, to] = [
      rangeOf(finer, key),
      next === undefined ? finer.length : rangeOf(finer, next),
    ];
    parts.fill(value / (to - from), from, to);
  }
  return parts;
}

/** Adds up two heats, on an axis of at most `rangesMax` ranges. */
export function addHeat(one: Heat, other: Heat, rangesMax: number): Heat {
  const axis = joinAxes([one.axis, other.axis]);
  const weights = new Float64Array(axis.length);
  const figures = heatFigures.map((_, figure) => {
    const added = spread(other, figure, axis);
    const sums = spread(one, figure, axis).map((value, at) => value + (added[at] ?? 0));
    // Each figure has an equal say, although bytes are far more numerous than requests.
    const total = sums.reduce((sum, value) => sum + value, 0) || 1;
    weights.set(weights.map((weight, at) => weight + (sums[at] ?? 0) / total));
    return sums;
  });
  const starts = groupRanges(weights, rangesMax);
  const grouped = figures.map((sums) => sumGroups(sums, starts));
  return {
    axis: starts.map((at) => axis[at] ?? ""),
    values: starts.flatMap((_, at) => grouped.map((sums) => sums[at] ?? 0)),
  };
}

const searchSteps = 24;

/**
 * Groups neighbouring ranges into at most `groupsMax`, and returns the index at which each group starts.
 * The weight of a group has a limit, which is as low as possible. A heavier range therefore stays alone.
 */
export function groupRanges(weights: Float64Array, groupsMax: number): number[] {
  const groupUpTo = (limit: number): number[] => {
    const starts = [0];
    let sum = weights[0] ?? 0;
    for (let at = 1; at < weights.length; at++) {
      const weight = weights[at] ?? 0;
      sum += weight;
      if (sum <= limit) continue;
      starts.push(at);
      sum = weight;
    }
    return starts;
  };
  const finest = groupUpTo(0);
  if (finest.length <= groupsMax) return finest;
  let [low, high] = [0, weights.reduce((sum, weight) => sum + weight, 0)];
  for (let step = 0; step < searchSteps; step++) {
    const middle = (low + high) / 2;
    if (groupUpTo(middle).length <= groupsMax) high = middle;
    else low = middle;
  }
  return groupUpTo(high);
}

export function sumGroups(values: Float64Array, starts: readonly number[]): number[] {
  return starts.map((from, at) => {
    return values.subarray(from, starts[at + 1]).reduce((sum, value) => sum + value, 0);
  });
}
