// Reduces a chunk's source map to the table that packages/cli/bin/stack-traces.cjs reads.

import { SourceMap } from "node:module";
import { relative, resolve } from "node:path";
import { bundleDirectory, root } from "../../packages/cli/bin/compiled.cjs";

/**
 * @param {import("rolldown").OutputChunk} chunk
 * @returns {import("../../packages/cli/bin/stack-traces.cjs").LineTable}
 */
export function lineTable({ code, map }) {
  if (!map) return { sources: [], lines: [] };
  const sourceMap = new SourceMap(JSON.parse(map.toString()));
  const table = { sources: [], lines: [] };
  let source = "";
  for (const [index, text] of code.split("\n").entries()) {
    const entry = sourceMap.findEntry(index, Math.max(0, text.search(/\S/)));
    const own = entry.generatedLine === index ? entry : sourceMap.findEntry(index, text.length);
    const isMapped = own.generatedLine === index && own.originalSource !== undefined;
    table.lines.push(isMapped ? own.originalLine + 1 : 0);
    if (!isMapped || own.originalSource === source) continue;
    source = own.originalSource;
    table.sources.push([index, relative(root, resolve(bundleDirectory, source))]);
  }
  return table;
}
