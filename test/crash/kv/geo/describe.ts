// Formats a site loss round for the terminal.

import { type CutReport, type GeoReport, type ReadTimes, roundTripMs } from "./series.ts";

export function describeGeo({ cuts, failures, far, operations, round, seed }: GeoReport): string {
  const count = Object.values(operations).reduce((sum, each) => sum + each, 0);
  const verdict = failures.length === 0 ? "ok  " : "FAIL";
  const lines = [
    `${verdict} round ${round} · seed ${seed} · round trip ${roundTripMs} ms · ${count} operations`,
  ];
  if (far !== null) {
    const timestamp = `a timestamp in ${far.timestampMs.toFixed(1)} ms`;
    lines.push(`far site · ${timestamp} · ${describeReads(far.staleReads)}`);
  }
  return [...lines, ...cuts.map(describeCut), ...failures].join("\n     ");
}

function describeCut(cut: CutReport): string {
  const leaders = `${cut.hadPdLeader ? "PD's leader and " : ""}${cut.regionLeaders} region leaders`;
  return [
    `${cut.site} cut off, with ${leaders}`,
    `writes resumed after ${cut.pauseMs.toFixed(0)} ms`,
    describeReads(cut.staleReads),
    `caught up in ${cut.recoveryMs.toFixed(0)} ms`,
  ].join(" · ");
}

function describeReads({ count, medianMs, p90Ms }: ReadTimes): string {
  return `${count} stale reads: median ${medianMs.toFixed(1)} ms, p90 ${p90Ms.toFixed(1)} ms`;
}
