// Locates the compiled command line. This folder is at the same path in a clone and in the installed
// package, but the compiled code is not.

"use strict";

const { existsSync, readFileSync, statSync } = require("node:fs");
const { join } = require("node:path");
const { pathToFileURL } = require("node:url");

const root = join(__dirname, "..", "..", "..");
const isClone = existsSync(join(root, "packages", "cli", "src"));
/** Holds the workspace packages of an installed package. */
const bundled = join(root, "dist", "node_modules");
const bundleDirectory = join(__dirname, "..", "build", "bundle");
/** In a clone, lists the files that the bundle was built from, with their stamps. */
const inputsFile = join(bundleDirectory, "..", "inputs.json");

/**
 * @param {string} name
 * @returns {string} the path of a compiled file of the command line.
 */
function compiledFile(name) {
  const path = workspaceFile(`cli/dist/${name}`);
  if (existsSync(path)) return path;
  if (isClone) throw new Error(`not built yet; run npm run build in ${root}`);
  throw new Error(
    "this package was not built, because npm skipped its prepare script; " +
      "run npm pack in a clone and install that tarball",
  );
}

/** @param {string} path Below a clone's packages/. */
function workspaceFile(path) {
  if (isClone) return join(root, "packages", path);
  return join(bundled, path.startsWith("cli/") ? path.replace("cli", "sampan") : `@sampan/${path}`);
}

/** @param {string} path Below a clone's packages/. */
function workspaceUrl(path) {
  return pathToFileURL(workspaceFile(path)).href;
}

/** @param {string} name */
function bundleUrl(name) {
  return pathToFileURL(join(bundleDirectory, name));
}

/** In a clone, `tsc` or an editor can change dist/ without rebuilding the bundle. */
function isBundleCurrent() {
  if (!existsSync(join(bundleDirectory, "process.js"))) return false;
  if (!isClone) return true;
  try {
    return JSON.parse(readFileSync(inputsFile, "utf8")).every(([path, stamp]) => stampOf(path) === stamp);
  } catch {
    // A build removes the list while it replaces the bundle.
    return false;
  }
}

/** @param {string} path Below the clone. */
function stampOf(path) {
  return statSync(`${root}/${path}`, { throwIfNoEntry: false })?.mtimeMs ?? -1;
}

module.exports = { bundleDirectory, bundled, bundleUrl, compiledFile, inputsFile, isBundleCurrent, isClone, root, stampOf, workspaceUrl };
