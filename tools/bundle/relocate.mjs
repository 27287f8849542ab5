// Rewrites the places where a module finds other files, so that they work in the bundle.

import { posix } from "node:path";
import { entryPoints, lazyLibraries, libraryEntry } from "./parts.mjs";

// The build defines BUNDLE_REQUIRE as the chunk's own `require`, which the bundler does not follow.
const compiled = 'BUNDLE_REQUIRE("../../bin/compiled.cjs")';

/**
 * Points references to entry points and lazy libraries at the bundle. `import.meta.url` remains the URL
 * of the file in dist/, so data files, addons and other workers need no rule. No line moves.
 *
 * @param {string} code
 * @param {string} path The module, below packages/.
 */
export function relocate(code, path) {
  const [unsupported] = /\bimport\.meta\.(?!url\b)\w+/.exec(code) ?? [];
  if (unsupported) throw new Error(`cannot bundle ${unsupported} in ${path}; use import.meta.url`);
  // The build drops a module if none of its exports is used.
  const [bare] = /^import "[^"]+"/m.exec(code) ?? [];
  if (bare) throw new Error(`cannot bundle ${bare} in ${path}; import a function and call it`);
  return code
    .replace(/`([\w./-]+)\$\{extname\(import\.meta\.url\)\}`/g, '"$1.js"')
    .replace(/new URL\("([^"]+)", import\.meta\.url\)/g, (found, name) => {
      const target = posix.join(posix.dirname(path), name);
      const entry = Object.keys(entryPoints).find((each) => entryPoints[each] === target);
      return entry === undefined ? found : `${compiled}.bundleUrl("${entry}.js")`;
    })
    .replace(/\brequire\("([^"]+)"\)/g, (found, name) =>
      lazyLibraries.includes(name) ? `BUNDLE_REQUIRE("./${libraryEntry(name)}.js")` : found,
    )
    .replaceAll("import.meta.url", `${compiled}.workspaceUrl("${path}")`);
}
