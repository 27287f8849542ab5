// Bundles the workspaces' dist/ folders and their libraries into CommonJS chunks (ADR 0058).
//
//   packages/cli/build/bundle/       the chunks, their archive and line tables, and the libraries' licences
//   packages/cli/build/inputs.json   what it was built from, so that a clone never runs a stale bundle

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, join, relative, sep } from "node:path";
import { rolldown } from "rolldown";
import { archiveName, encodeArchive } from "../../packages/cli/bin/chunk-archive.cjs";
import { bundleDirectory, inputsFile, root, stampOf } from "../../packages/cli/bin/compiled.cjs";
import { requireNoCycle, withPlainExports } from "./chunks.mjs";
import { licenseTexts } from "./licenses.mjs";
import { lineTable } from "./line-table.mjs";
import { entryPoints, lazyLibraries, libraryEntry, unbundledLibraries } from "./parts.mjs";
import { relocate } from "./relocate.mjs";

export async function buildBundle() {
  const stamps = new Map(settingsFiles().map((path) => [path, stampOf(path)]));
  const build = await rolldown({
    cwd: root,
    platform: "node",
    tsconfig: false,
    input: Object.fromEntries([
      ...Object.entries(entryPoints).map(([name, path]) => [name, join(root, "packages", path)]),
      ...lazyLibraries.map((name) => [libraryEntry(name), name]),
    ]),
    external: unbundledLibraries,
    plugins: [workspaces(stamps), separateLibraries()],
    experimental: { attachDebugInfo: "none" },
    // Any other warning fails the build.
    checks: {
      bundlerTimings: false,
      ineffectiveChunkOptimization: false,
      ineffectiveDynamicImport: false,
    },
    onLog: (level, log, report) => report(level === "warn" ? "error" : level, log),
  });
  const { output } = await build.generate({
    dir: bundleDirectory,
    format: "cjs",
    strict: true,
    // A process that outlives an upgrade must not load a chunk of the new version.
    chunkFileNames: "[name]-[hash].js",
    postBanner: '"use strict"; require = require("../../bin/bundle-runtime.cjs");',
    generatedCode: { symbols: false },
    intro: "const BUNDLE_REQUIRE = require;",
    sourcemap: "hidden",
    sourcemapExcludeSources: true,
    comments: false,
    // V8 keeps the text of a chunk in memory, at twice the size if it has one wide character.
    minify: {
      compress: false,
      mangle: false,
      codegen: { removeWhitespace: false, asciiOnly: true },
    },
  });
  await build.close();

  const chunks = output.filter((file) => file.type === "chunk");
  requireNoCycle(chunks);
  const code = chunks.map((chunk) => [chunk.fileName, withPlainExports(chunk.code)]);
  const files = new Map([
    // This comes first: once it is replaced, running processes read no more chunks from the folder.
    [archiveName, encodeArchive(code)],
    ...code,
    ["package.json", '{ "type": "commonjs" }\n'],
    ["licenses.txt", licenseTexts(chunks.flatMap((chunk) => chunk.moduleIds))],
  ]);
  for (const chunk of chunks) {
    files.set(`${chunk.fileName}.lines`, JSON.stringify(lineTable(chunk)));
  }
  rmSync(inputsFile, { force: true });
  mkdirSync(bundleDirectory, { recursive: true });
  for (const [name, content] of files) replaceFile(join(bundleDirectory, name), content);
  for (const name of readdirSync(bundleDirectory)) {
    if (!files.has(name)) rmSync(join(bundleDirectory, name), { force: true });
  }
  replaceFile(inputsFile, JSON.stringify([...stamps]));
}

/** The lock file stands for the libraries. */
function settingsFiles() {
  return [
    "package-lock.json",
    "packages/cli/bin/chunk-archive.cjs",
    ...readdirSync(join(root, "tools", "bundle")).map((name) => `tools/bundle/${name}`),
    ...readdirSync(join(root, "packages")).map((name) => `packages/${name}/package.json`),
  ].filter((path) => existsSync(join(root, path)));
}

/**
 * Loads the workspaces' modules with their source maps, and adds them to `stamps`.
 *
 * @param {Map<string, number>} stamps
 * @returns {import("rolldown").Plugin}
 */
function workspaces(stamps) {
  return {
    name: "workspaces",
    load(id) {
      const path = relative(root, id).replaceAll(sep, "/");
      if (!/^packages\/[^/]+\/dist\//.test(path)) return null;
      // The stamp comes first, so that a change during the build makes the bundle stale.
      stamps.set(path, stampOf(path));
      const code = relocate(readFileSync(id, "utf8"), path.slice("packages/".length));
      const map = existsSync(`${id}.map`) ? readFileSync(`${id}.map`, "utf8") : null;
      // An index file then loads only the modules whose exports are used.
      return { code, map, moduleSideEffects: false };
    },
  };
}

/**
 * Points a library's `require` of a lazy library at the entry point of the latter.
 *
 * @returns {import("rolldown").Plugin}
 */
function separateLibraries() {
  return {
    name: "separate-libraries",
    resolveId: {
      filter: { id: new RegExp(`^(${lazyLibraries.join("|")})$`) },
      async handler(name, importer, { kind }) {
        if (kind !== "require-call") return null;
        // A library can have its own version of another.
        const [own, shared] = await Promise.all([this.resolve(name, importer), this.resolve(name)]);
        return own?.id === shared?.id ? { id: `./${libraryEntry(name)}.js`, external: true } : null;
      },
    },
  };
}

/**
 * A running process sees either the old file or the new one.
 *
 * @param {string} path
 * @param {string | Buffer} content
 */
function replaceFile(path, content) {
  if (existsSync(path) && readFileSync(path).equals(Buffer.from(content))) return;
  const temporary = join(bundleDirectory, "..", `${basename(path)}.${process.pid}`);
  writeFileSync(temporary, content);
  renameSync(temporary, path);
}
