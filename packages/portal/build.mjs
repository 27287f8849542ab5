// Bundles the portal into build/, with a Brotli and a gzip copy of each asset. It does nothing if
// no source has changed since the last build.

import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, constants, gzipSync } from "node:zlib";

const root = fileURLToPath(new URL(".", import.meta.url));
const output = join(root, "build");
const stampFile = join(output, "stamp");
/** The highest quality takes ten times as long, for files that are a tenth smaller. */
const brotli = { params: { [constants.BROTLI_PARAM_QUALITY]: 6 } };
const shared = /node_modules\/(@mantine|lucide-react)\/|src\/components\/(?!markdown|chart)/;

const stamp = hashSources();
if (!existsSync(stampFile) || readFileSync(stampFile, "utf8") !== stamp) {
  const { build } = await import("vite");
  await build({
    root,
    configFile: false,
    logLevel: "warn",
    resolve: { conditions: ["source", "module", "browser", "production"] },
    build: {
      outDir: output,
      // The Content-Security-Policy allows no data: URLs.
      assetsInlineLimit: 0,
      reportCompressedSize: false,
      // React libraries start with "use client", which means nothing in a browser-only bundle.
      rolldownOptions: {
        // One file for the parts that most pages use loads faster than dozens of small ones.
        output: { codeSplitting: { groups: [{ name: "shared", test: shared }] } },
        onwarn: (warning, warn) => warning.code === "MODULE_LEVEL_DIRECTIVE" || warn(warning),
      },
      license: { fileName: "assets/licenses.txt" },
    },
  });
  for (const file of filesBelow(join(output, "assets"))) {
    const bytes = readFileSync(file);
    writeFileSync(`${file}.br`, brotliCompressSync(bytes, brotli));
    writeFileSync(`${file}.gz`, gzipSync(bytes));
  }
  writeFileSync(stampFile, stamp);
}

/** @returns {string} */
function hashSources() {
  const files = [
    ...["index.html", "build.mjs", "../../package-lock.json"].map((name) => join(root, name)),
    join(root, "../registry/src/api.ts"),
    join(root, "../registry/src/base/core/doublestar.ts"),
    ...filesBelow(join(root, "src")),
    ...filesBelow(join(root, "../registry/src/base/schema")),
  ];
  const hash = createHash("sha256");
  for (const file of files) hash.update(file.slice(root.length)).update(readFileSync(file));
  return hash.digest("hex");
}

/**
 * @param {string} directory
 * @returns {string[]}
 */
function filesBelow(directory) {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .map((name) => join(directory, name))
    .filter((path) => statSync(path).isFile())
    .sort();
}
