import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "#harness/root";
import { isCompared, renderPlot } from "./plot.ts";
import { isMet, type Row, type Run, readRun, row } from "./result.ts";
import { renderRows, runNames, withRun, withText } from "./results-page.ts";
import { headlineRuns, renderHeadlines, selectHeadlines } from "./results-page-headlines.ts";

const folder = join(root, "docs", "results");
const partPages = ["registry.md", "p2p.md", "store.md"];
/** The programs that a user would run instead of a part. */
const alternatives = /^(harbor|distribution|zot|dragonfly|aria2|etcd|tikv)$/i;
/** A cached file costs the command's start, or a copy where the peer makes a link. The README says so. */
const cachedFile = /^(cached dfget|hard link)/;

function read(file: string): string {
  return readFileSync(join(folder, file), "utf8");
}

function readRuns(
  names: readonly string[] = partPages.map(read).flatMap(runNames),
): Map<string, Run> {
  return new Map(names.map((name) => [name, readRun(read(`${name}.json`))]));
}

function assertCurrent(file: string, fresh: string): void {
  const path = join(folder, file);
  if (process.env["SAMPAN_REWRITE"] === "1") writeFileSync(path, fresh);
  assert.equal(read(file), fresh, `${path} is stale: npm test -- --rewrite results-page`);
}

function measured(work: string, unit: string, name: string, [ours, theirs]: [number, number]): Row {
  const what = { work, unit, better: "more", bar: 5, rounds: 1 } as const;
  return row(what, [ours], { name, figures: [theirs] });
}

test("every benchmark's JSON file has marks on exactly one page", () => {
  const stored = readdirSync(folder).flatMap((file) => /^(bench-.*)\.json$/.exec(file)?.[1] ?? []);
  assert.deepEqual(partPages.map(read).flatMap(runNames).sort(), stored.sort());
});

test("the page of each part matches its JSON files", () => {
  for (const file of partPages) {
    let page = read(file);
    for (const [name, run] of readRuns(runNames(page))) page = withRun(page, name, run);
    assertCurrent(file, page);
  }
});

test("the summary's chart and the project's README match the JSON files", () => {
  const runs = readRuns(headlineRuns);
  const rows = selectHeadlines(runs);
  const versions = [...new Set([...runs.values()].map(({ node }) => node))].sort().join(" or ");
  assertCurrent("summary.svg", renderPlot({ bench: "Summary", rows }));
  const readme = withText(read("../../README.md"), "node", versions);
  assertCurrent("../../README.md", withText(readme, "headlines", `\n${renderHeadlines(rows)}\n`));
});

test("the headlines include the worst result of each part", () => {
  const shown = selectHeadlines(readRuns()).map(({ ratio }) => ratio);
  for (const file of partPages) {
    const [worst] = [...readRuns(runNames(read(file))).values()]
      .flatMap(({ rows }) => rows.filter(isCompared))
      .filter(({ peerName, work }) => alternatives.test(peerName ?? "") && !cachedFile.test(work))
      .sort((a, b) => a.ratio - b.ratio);
    assert.ok(worst && shown.includes(worst.ratio), `add a headline for ${JSON.stringify(worst)}`);
  }
});

test("a headline without a measurement is an error", () => {
  assert.throws(() => selectHeadlines(new Map()), /\.json has no .*update the headlines/);
});

test("only the text between a run's marks is replaced", () => {
  const run: Run = { bench: "a", commit: "abc", node: "20", taken: "2026-01-01T00:00Z", rows: [] };
  const page = withRun("before\n<!-- a -->stale<!-- /a -->\nafter", "a", run);
  assert.match(page, /^before\n<!-- a -->\nCommit `abc`, 2026-01-01.*<!-- \/a -->\nafter$/s);
  assert.doesNotMatch(page, /stale/);
  assert.throws(() => withRun(page, "b", run), /no place for b/);
});

test("a table names the RocksDB and the warm-up if its run recorded them", () => {
  const run: Run = { bench: "a", commit: "abc", node: "24", taken: "2026-01-01T00:00Z", rows: [] };
  const recorded: Run = { ...run, rocksdb: "9.11", warmUpSeconds: { put: 60 } };
  const page = "<!-- a --><!-- /a -->";
  assert.match(withRun(page, "a", run), /Node 24 \(/);
  assert.match(withRun(page, "a", recorded), /Node 24, RocksDB 9\.11, warm-up of 60 s \(/);
  const limited: Run = { ...recorded, memoryLimitMegabytes: 1000 };
  assert.match(withRun(page, "a", limited), /60 s, memory limit of 1,000 MB \(/);
});

test("a figure appears once, beside each peer and without targets or earlier releases", () => {
  const rows = [
    measured("pull", "MB/s", "zot", [300, 200]),
    measured("pull", "MB/s", "curl", [300, 0]),
    measured("pull", "MB/s", "limit", [300, 250]),
    measured("pull", "MB/s", "0.2.0", [300, 100]),
  ];
  assert.deepEqual(renderRows(rows).split("\n"), [
    "| Workload | Unit | Sampan | zot | curl |",
    "| --- | --- | --: | --: | --: |",
    "| pull | MB/s | 300 | 200 |  |",
  ]);
});

test("only the table of updates shows the earlier release", () => {
  const rows = [measured("pull", "s", "0.6.0", [3, 2])];
  const pageOf = (bench: string): string =>
    withRun("<!-- a --><!-- /a -->", "a", { bench, commit: "abc", node: "26", taken: "", rows });
  assert.match(pageOf("p2p-update"), /\| pull \| s \| 3 \| 2 \|\n/);
  assert.match(pageOf("p2p"), /\| pull \| s \| 3 \|\n/);
});

test("a zero that is the target meets it, and is shown", () => {
  const what = { work: "pull", unit: "requests", better: "less", bar: 1, rounds: 1 } as const;
  const target = { name: "target", figures: [0] };
  assert.equal(isMet(row(what, [3], target)), false);
  assert.equal(isMet(row(what, [0], target)), true);
  assert.match(renderRows([row(what, [0], target)]), /\| pull \| requests \| 0 \|$/);
});

test("workloads with the same units get a column for each unit", () => {
  const rows = [
    measured("put", "/s", "etcd", [300, 200]),
    measured("put", "ms", "etcd", [2, 3]),
    measured("put", "MB", "limit", [400, 1000]),
  ];
  assert.deepEqual(renderRows(rows).split("\n"), [
    "| Workload | /s | etcd: /s | ms | etcd: ms | MB |",
    "| --- | --: | --: | --: | --: | --: |",
    "| put | 300 | 200 | 2 | 3 | 400 |",
  ]);
});
