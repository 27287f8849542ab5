// This tree's `sampan` in the layout of an installed package. In a clone, each start first compares the
// bundle with all of its sources, which a release does not.

import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join, relative } from "node:path";
import { root } from "#harness/root";
import { type Build, sampanProgram } from "./sampan.ts";

/** Copies the launchers and the bundle to `directory`, and links the workspaces and libraries. */
export function installedBuild(directory: string): Build {
  for (const path of ["package.json", "packages/cli/bin", "packages/cli/build"]) {
    cpSync(join(root, path), join(directory, path), { recursive: true });
  }
  mkdirSync(join(directory, "dist"));
  for (const path of ["node_modules", "dist/node_modules"]) {
    symlinkSync(join(root, "node_modules"), join(directory, path));
  }
  // These variables name the addons that were compiled for the release's runtime.
  const addons = Object.entries(process.env).flatMap(([name, value = ""]) =>
    /^SAMPAN_\w+_ADDON$/.test(name) ? [[name, value] as const] : [],
  );
  return {
    program: join(directory, relative(root, sampanProgram)),
    settings: Object.fromEntries(addons),
  };
}
