import assert from "node:assert/strict";
import { test } from "node:test";
import { renderPlot, verdict } from "./plot.ts";
import { type Row, type Run, row } from "./result.ts";

function plotOf(...rows: Row[]): string {
  const run: Run = { bench: "registry", commit: "abc", node: "20", taken: "2026-01-01", rows };
  return renderPlot(run);
}

const pulls = { work: "blob GET", unit: "MB/s", better: "more", rounds: 3 } as const;

function besides(name: string, ours: number, theirs: number, bar: number | null = null): Row {
  return row({ ...pulls, bar }, [ours], { name, figures: [theirs] });
}

/** Left edge and width of each bar that is drawn for a row. */
function bars(plot: string): { kind: string; x: number; width: number }[] {
  const found = plot.matchAll(
    /<rect class="(\w+)" x="([\d.]+)" y="\d+" width="([\d.]+)" height="13"/g,
  );
  return [...found].map(([, kind = "", x, width]) => ({
    kind,
    x: Number(x),
    width: Number(width),
  }));
}

test("twice as good and half as good are bars of one length on either side of 1×", () => {
  const [better, worse] = bars(plotOf(besides("a", 200, 100), besides("b", 50, 100)));
  assert.ok(better !== undefined && worse !== undefined);
  assert.ok(Math.abs(better.width - worse.width) < 0.2);
  assert.ok(Math.abs(worse.x + worse.width - better.x) < 0.2);
});

test("the bars of one workload share a label, and each peer has its color", () => {
  const plot = plotOf(besides("a", 2, 1), besides("b", 3, 1));
  assert.equal([...plot.matchAll(/blob GET/g)].length, 1);
  assert.deepEqual(
    bars(plot).map(({ kind }) => kind),
    ["peer0", "peer1"],
  );
});

test("with many peers, a bar's color shows its direction", () => {
  const plot = plotOf(
    besides("a", 2, 1),
    besides("b", 1, 2),
    besides("c", 3, 1),
    besides("d", 1, 3),
  );
  assert.deepEqual(
    bars(plot).map(({ kind }) => kind),
    ["better", "worse", "better", "worse"],
  );
});

test("a wider axis has larger steps between its ticks", () => {
  const ticks = (factor: number) =>
    plotOf(besides("a", factor, 1), besides("b", 1, factor)).match(/(?<=>)[\d/]+(?=×<)/g);
  assert.deepEqual(ticks(2), ["1/2", "1", "2"]);
  assert.deepEqual(ticks(100), ["1/64", "1/16", "1/4", "1", "4", "16", "64"]);
});

test("a ratio is put into words", () => {
  assert.deepEqual([2.77, 1.01, 0.99, 0.01].map(verdict), [
    "2.8× better",
    "level",
    "level",
    "100× worse",
  ]);
});

test("a target does not change the plot", () => {
  assert.equal(plotOf(besides("a", 1, 1, 50)), plotOf(besides("a", 1, 1)));
});

test("rows without a peer have no bar, and names are escaped", () => {
  const plot = plotOf(row({ ...pulls, work: "a <b> & c" }, [1], null), besides("x<y", 1, 1));
  assert.equal(bars(plot).length, 1);
  assert.ok(plot.includes("x&lt;y"));
  assert.ok(!plot.includes("a <b>"));
});
