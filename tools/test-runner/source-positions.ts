// Maps between the TypeScript source and the compiled code that tests run.
//
// The runner translates the stack traces in the output of each file. Enabling source maps in the test
// processes would load the map of every module, which takes about a quarter of a typical file's CPU time.

import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { fileURLToPath } from "node:url";

/** Takes a path below the root. Returns it unchanged if `tsc -b` does not compile the file. */
export function compiledPath(source: string): string {
  return source.replace(
    /^(?:(packages\/[^/]+)\/src|(bench|test|tools))\/(.+)\.ts$/,
    "$1$2/dist/$3.js",
  );
}

const position = /(file:\/\/\S+?\.js):(\d+):(\d+)/g;

/** Replaces each `file:///…/NAME.js:LINE:COLUMN` with the path and position in the source. */
export function withSourcePositions(text: string): string {
  return text.replace(position, (found, url: string, line: string, column: string) => {
    const mapFile = new URL(`${url}.map`);
    if (url.includes("/node_modules/") || !existsSync(mapFile)) return found;
    const map = new SourceMap(JSON.parse(readFileSync(mapFile, "utf8")));
    const entry = map.findEntry(Number(line) - 1, Number(column) - 1);
    if (!("originalLine" in entry)) return found;
    const path = fileURLToPath(new URL(entry.originalSource, mapFile));
    return `${path}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}
