// Renders the tables in docs/results from the JSON files of benchmark runs.
//
// The page of a part has a pair of marks for each of its files, `<!-- bench-NAME -->` and
// `<!-- /bench-NAME -->`. Only the text between them is generated.

import { figure, type Row, type Run, renderSetup } from "./result.ts";

/**
 * What a benchmark compares itself with that is not a measurement of something else: its own
 * targets, and other rows of the same run.
 */
const hiddenPeers = /^(target|limit|fresh store)$/;
/** Benchmarks run earlier releases to detect regressions. The pages describe only the current one. */
const earlierRelease = /^\d+\.\d+\.\d+$/;
/** The exception: this benchmark shows what deltas change, beside a release that has none. */
const benchBesideRelease = "p2p-update";

/** Returns the page with `text` between the marks of `name`. */
export function withText(page: string, name: string, text: string): string {
  const startMark = `<!-- ${name} -->`;
  const endMark = `<!-- /${name} -->`;
  const start = page.indexOf(startMark);
  const end = page.indexOf(endMark);
  if (start < 0 || end < start) {
    throw new Error(`the page has no place for ${name}; add ${startMark}${endMark}`);
  }
  return page.slice(0, start + startMark.length) + text + page.slice(end);
}

/** Returns the page with the text between the marks of `name` replaced by the run's table. */
export function withRun(page: string, name: string, run: Run): string {
  const date = run.taken.slice(0, 10);
  const setup = run.rocksdb === undefined ? `Node ${run.node}` : renderSetup(run);
  const source = `Commit \`${run.commit}\`, ${date}, ${setup} ([data](${name}.json)).`;
  const rows = renderRows(run.rows, { showsReleases: run.bench === benchBesideRelease });
  return withText(page, name, `\n${source}\n\n${rows}\n`);
}

/** Returns the names of the runs that the page has marks for. */
export function runNames(page: string): string[] {
  return [...page.matchAll(/<!-- (bench-\S+) -->/g)].map(([, name = ""]) => name);
}

/** Returns a Markdown table in which each of Sampan's figures appears once. */
export function renderRows(rows: readonly Row[], { showsReleases = false } = {}): string {
  const works = distinct(rows.map(({ work }) => work));
  const units = distinct(rows.map(({ unit }) => unit));
  const peers = distinct(rows.flatMap(({ peerName }) => peerName ?? [])).filter(
    (peer) => !hiddenPeers.test(peer) && (showsReleases || !earlierRelease.test(peer)),
  );
  const ours = (work: string, unit: string) => {
    const same = rows.filter((row) => row.work === work && row.unit === unit);
    const meetsZero = same.some(
      (row) => row.peerName === "target" && row.peer === 0 && row.ours === 0,
    );
    return meetsZero ? "0" : cell(same[0]?.ours);
  };
  const theirs = (work: string, unit: string, peer: string) =>
    cell(rows.find((row) => row.work === work && row.unit === unit && row.peerName === peer)?.peer);

  // If every workload has the same units, a column per unit makes the table much shorter.
  const isGrid = works.every((work) => units.every((unit) => ours(work, unit) !== ""));
  if (isGrid && units.length > 1) {
    const peersIn = (unit: string) =>
      peers.filter((peer) => rows.some((row) => row.unit === unit && row.peerName === peer));
    const head = units.flatMap((unit) => [
      unit,
      ...peersIn(unit).map((peer) => `${peer}: ${unit}`),
    ]);
    const lines = works.map((work) => [
      work,
      ...units.flatMap((unit) => [
        ours(work, unit),
        ...peersIn(unit).map((peer) => theirs(work, unit, peer)),
      ]),
    ]);
    return table(["Workload"], head, lines);
  }
  const lines = works.flatMap((work) =>
    units
      .filter((unit) => ours(work, unit) !== "")
      .map((unit) => [
        work,
        unit,
        ours(work, unit),
        ...peers.map((peer) => theirs(work, unit, peer)),
      ]),
  );
  return table(["Workload", "Unit"], ["Sampan", ...peers], lines);
}

/** A zero means that the figure was not measured, unless zero is its target. */
function cell(value: number | null | undefined): string {
  if (!value) return "";
  return value < 10 && Number.isInteger(value) ? String(value) : figure(value);
}

export function table(labels: string[], figures: string[], lines: string[][]): string {
  const alignment = [...labels.map(() => "---"), ...figures.map(() => "--:")];
  return [[...labels, ...figures], alignment, ...lines]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}

function distinct(names: readonly string[]): string[] {
  return [...new Set(names)];
}
