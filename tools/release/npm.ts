// Packs the npm packages, and installs the main one with the libraries of the lock file.

import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { stageKvClient } from "../package/kv-client.ts";
import { stagePackage } from "../package/stage.mjs";
import { filesBelow } from "./files.ts";
import type { Release } from "./release.ts";
import { run } from "./run.ts";

const unusedFiles = [
  // Types, source maps, binaries for the Bare runtime, and CI workflows. Node refuses to run TypeScript
  // below node_modules, so the libraries' sources go too.
  /\.([cm]?ts|[cm]?[jt]s\.map|bare)$|\/node_modules\/.*\/\.github\//,
  // What a library ships for its own developers.
  /\/node_modules\/(@[^/]+\/)?[^/@]+\/((tests?|docs|examples?|benchmarks?)\/|CHANGELOG\.md$)/,
  // The builds of Azure's SDK for other runtimes.
  /\/node_modules\/@(azure|azure-rest|typespec)\/[^/]+\/dist\/(browser|react-native|workerd)\//,
  // Bundles for a browser's script tag.
  /\/node_modules\/(protobufjs\/dist\/|apache-arrow\/Arrow\.[^/]+\.min\.js$)/,
];

/** Returns the path of the package. The clone must be built. */
export function packNpm(root: string, output: string, version: string): string {
  run(process.execPath, [join(root, "tools", "bundle", "main.mjs")]);
  stagePackage(root);
  npm(root, ["pack", "--pack-destination", output]);
  return join(output, `sampan-${version}.tgz`);
}

export function kvClientPath({ output, version }: Release): string {
  return join(output, `sampan-kv-${version}.tgz`);
}

/** Packs `sampan-kv`, after assembling it in the folder `work`. */
export async function packKvClient({ root, output }: Release, work: string): Promise<void> {
  const staged = join(work, "sampan-kv");
  await stageKvClient(root, staged);
  npm(staged, ["pack", "--pack-destination", output]);
}

/** Unpacks the package into `target`, with the libraries that it needs to run. */
export function installLocked(root: string, npmPackage: string, target: string): void {
  mkdirSync(target, { recursive: true });
  run("tar", [
    "-xzf",
    npmPackage,
    "--strip-components=1",
    "--exclude=package/node_modules",
    "-C",
    target,
  ]);
  // npm accepts the lock file only beside the manifests of all workspaces.
  const project = `${target}-install`;
  const manifests = readdirSync(join(root, "packages")).map(
    (name) => `packages/${name}/package.json`,
  );
  for (const file of [".npmrc", "package.json", "package-lock.json", ...manifests]) {
    if (existsSync(join(root, file))) cpSync(join(root, file), join(project, file));
  }
  npm(project, ["ci", "--omit=dev", "--workspaces=false", "--no-bin-links", "--prefer-offline"]);
  // This file can name the registry that the libraries came from.
  rmSync(join(project, "node_modules", ".package-lock.json"));
  renameSync(join(project, "node_modules"), join(target, "node_modules"));
  rmSync(project, { recursive: true });
  for (const file of filesBelow(target)) {
    if (unusedFiles.some((pattern) => pattern.test(file.slice(target.length)))) rmSync(file);
  }
  run("find", [target, "-type", "d", "-empty", "-delete"]);
}

function npm(directory: string, args: readonly string[]): void {
  const options = [
    "--ignore-scripts",
    "--no-engine-strict",
    "--no-update-notifier",
    "--loglevel=error",
  ];
  run("npm", [...args, ...options], { directory });
}
