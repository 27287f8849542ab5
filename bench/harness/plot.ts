// Draws a benchmark's ratios as an SVG bar chart: one group per workload and unit, one bar per peer.
// A bar starts at 1× and points right if Sampan is better. The axis is logarithmic, so that 2× and ½×
// have the same length.

import { figure, type Row, type Run } from "./result.ts";

const barsWidth = 340;
/** Width of one entry in the legend. */
const peerWidth = 150;
/** Approximate width of one character. */
const letterWidth = 6.5;
const barHeight = 16;
const groupGap = 10;
const headHeight = 64;
const footHeight = 30;
/** The least distance between two ticks at which their labels do not touch. */
const tickGap = 44;
/** With more peers than this, each bar is labelled with its peer and colored by its direction. */
const colorsMax = 3;
/** The axis spans at least ½× to 2×. */
const narrowest = 2;

const style = `
  text { font: 12px system-ui, sans-serif; fill: #1f2328; }
  .title { font-size: 15px; font-weight: 600; }
  .faint { fill: #59636e; }
  .ground { fill: #ffffff; }
  .grid { stroke: #d1d9e0; }
  .one { stroke: #59636e; }
  .peer0 { fill: #2a78c2; } .peer1 { fill: #1a8a6a; } .peer2 { fill: #9a6dc0; }
  .better { fill: #2a78c2; } .worse { fill: #c8641b; }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3; } .faint { fill: #9198a1; } .ground { fill: #0d1117; }
    .grid { stroke: #2a313c; } .one { stroke: #9198a1; }
    .peer0 { fill: #5aa9ef; } .peer1 { fill: #3fb68f; } .peer2 { fill: #b693dd; }
    .better { fill: #5aa9ef; } .worse { fill: #e8934f; }
  }`;

export type Compared = Row & { readonly peer: number; readonly ratio: number };

/** Plots the rows that have a peer. The same rows always give the same text. */
export function renderPlot(run: Pick<Run, "bench" | "rows">): string {
  const groups = groupsOf(run.rows.filter(isCompared));
  const names = [...new Set(groups.flat().map(({ peerName }) => peerName ?? ""))];
  const peers = names.length > colorsMax ? [] : names;
  const scale = scaleOf(groups.flat());
  const letters = Math.max(0, ...groups.flat().map((entry) => figuresOf(entry, peers).length));
  const width = Math.max(legendWidth(peers), scale.right + 30 + Math.round(letters * letterWidth));
  const parts: string[] = [];
  let y = headHeight;
  for (const group of groups) {
    parts.push(label(group, y, scale.left - 10));
    for (const entry of group) {
      parts.push(bar(entry, { y, scale, peers }));
      y += barHeight;
    }
    y += groupGap;
  }
  const height = y + footHeight;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" role="img">`,
    `<title>${escaped(run.bench)}: ratios</title>`,
    `<style>${style}\n</style>`,
    `<rect class="ground" width="${width}" height="${height}"/>`,
    `<text class="title" x="12" y="24">${escaped(run.bench)}: Sampan compared with its peers</text>`,
    peers.length > 0 ? legend(peers) : directions(scale),
    axis(scale, y),
    ...parts,
    "</svg>\n",
  ].join("\n");
}

/** Puts a ratio into words, such as "2.0× worse" for 0.5. */
export function verdict(ratio: number): string {
  const factor = Math.max(ratio, 1 / ratio);
  const rounded = factor.toFixed(factor < 10 ? 1 : 0);
  return rounded === "1.0" ? "level" : `${rounded}× ${ratio > 1 ? "better" : "worse"}`;
}

export function isCompared(entry: Row): entry is Compared {
  return entry.peer !== null && entry.ratio !== null && entry.ratio > 0 && entry.ratio < Infinity;
}

/** Groups rows by workload and unit, preserving their order. */
function groupsOf(rows: readonly Compared[]): Compared[][] {
  const groups = new Map<string, Compared[]>();
  for (const entry of rows) {
    const name = `${entry.work}\n${entry.unit}`;
    groups.set(name, [...(groups.get(name) ?? []), entry]);
  }
  return [...groups.values()];
}

interface Scale {
  /** Pixels. */
  readonly left: number;
  readonly right: number;
  readonly least: number;
  readonly most: number;
  x(ratio: number): number;
}

function scaleOf(rows: readonly Compared[]): Scale {
  const shown = rows.map(({ ratio }) => ratio);
  const least = Math.min(1 / narrowest, ...shown) / 1.1;
  const most = Math.max(narrowest, ...shown) * 1.1;
  const perLog = barsWidth / Math.log(most / least);
  const letters = Math.max(0, ...rows.map(({ work, unit }) => work.length + unit.length));
  const left = 30 + Math.round(letters * letterWidth);
  const x = (ratio: number) => left + Math.log(ratio / least) * perLog;
  return { left, right: left + barsWidth, least, most, x };
}

function label(group: readonly Compared[], y: number, right: number): string {
  const [first] = group;
  const middle = y + (group.length * barHeight) / 2 + 4;
  const unit = `<tspan class="faint" dx="7">${escaped(first?.unit ?? "")}</tspan>`;
  const at = `x="${right}" y="${fixed(middle)}" text-anchor="end"`;
  return `<text ${at}>${escaped(first?.work ?? "")}${unit}</text>`;
}

function bar(
  entry: Compared,
  {
    y,
    scale,
    peers,
  }: { readonly y: number; readonly scale: Scale; readonly peers: readonly string[] },
): string {
  const [one, end] = [scale.x(1), scale.x(entry.ratio)];
  const color = peers.indexOf(entry.peerName ?? "");
  const direction = entry.ratio < 1 ? "worse" : "better";
  const fill = color < 0 ? direction : `peer${color}`;
  const from = Math.min(one, end);
  const size = `width="${fixed(Math.max(1, Math.abs(end - one)))}" height="${barHeight - 3}"`;
  return [
    `<rect class="${fill}" x="${fixed(from)}" y="${y}" ${size}/>`,
    `<text x="${scale.right + 10}" y="${y + 11}">${escaped(figuresOf(entry, peers))}</text>`,
  ].join("\n");
}

function figuresOf(entry: Compared, peers: readonly string[]): string {
  const beside = peers.length > 0 ? "" : `${entry.peerName} `;
  const figures = `${figure(entry.ours)} vs ${beside}${figure(entry.peer)}`;
  return `${verdict(entry.ratio)} (${figures})`;
}

function axis(scale: Scale, bottom: number): string {
  const step = 2 ** Math.ceil(tickGap / (scale.x(2) - scale.x(1)));
  const perSide = Math.ceil(barsWidth / tickGap);
  return Array.from({ length: 2 * perSide + 1 }, (_, index) => step ** (index - perSide))
    .filter((tick) => tick >= scale.least && tick <= scale.most)
    .map((tick) => {
      const x = fixed(scale.x(tick));
      const line = `<line class="${tick === 1 ? "one" : "grid"}" x1="${x}" x2="${x}"`;
      const name = tick >= 1 ? `${tick}×` : `1/${1 / tick}×`;
      const text = `<text class="faint" x="${x}" y="${bottom + 16}" text-anchor="middle">${name}</text>`;
      return `${line} y1="${headHeight - 6}" y2="${bottom}"/>\n${text}`;
    })
    .join("\n");
}

function directions(scale: Scale): string {
  const one = scale.x(1);
  return [
    `<text class="faint" x="${fixed(one - 8)}" y="48" text-anchor="end">← Sampan is worse</text>`,
    `<text class="faint" x="${fixed(one + 8)}" y="48">Sampan is better →</text>`,
  ].join("\n");
}

function legend(peers: readonly string[]): string {
  const entries = peers.map((peer, index) => {
    const x = 12 + index * peerWidth;
    const square = `<rect class="peer${index}" x="${x}" y="36" width="12" height="12"/>`;
    return `${square}\n<text x="${x + 18}" y="46">${escaped(peer)}</text>`;
  });
  return entries.join("\n");
}

function legendWidth(peers: readonly string[]): number {
  return peers.length * peerWidth + 12;
}

function fixed(value: number): string {
  return value.toFixed(1);
}

function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}
