// What the packaging steps need from the machine.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "./run.ts";

export const isRoot = process.getuid?.() === 0;

/** Takes programs that are named like their Debian packages. As root, installs the missing ones. */
export function requirePrograms(...names: string[]): void {
  const isMissing = (name: string) => spawnSync(name, ["--version"]).error !== undefined;
  const missing = names.filter(isMissing);
  if (missing.length === 0) return;
  if (!isRoot || isMissing("apt-get"))
    throw new Error(`install ${missing.join(" and ")} for this step`);
  console.error(`sampan: installing ${missing.join(" and ")}`);
  const environment = { DEBIAN_FRONTEND: "noninteractive" };
  spawnSync("apt-get", ["update"]);
  run("apt-get", ["install", "-y", "--no-install-recommends", ...missing], { environment });
}

export function inTemporaryFolder(work: (folder: string) => void): void {
  const folder = mkdtempSync(join(tmpdir(), "sampan-package-"));
  try {
    work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
