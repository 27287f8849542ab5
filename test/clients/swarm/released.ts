// Builds release 0.1.0 from this repository's history, into the cache.

import { spawnSync } from "node:child_process";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { programFolder } from "../built-programs.ts";
import type { PreparedNeed } from "../client.ts";
import { run } from "../command.ts";
import { rootFolder } from "../registry/registry-under-test.ts";

const commit = "c7aecaa";

export const releasedNeed: PreparedNeed = {
  command: "sampan-released",
  version: commit,
  whyUnavailable() {
    const { status } = spawnSync("git", [
      "-C",
      rootFolder(),
      "cat-file",
      "-e",
      `${commit}^{commit}`,
    ]);
    return status === 0 ? null : `this clone lacks commit ${commit}: git fetch --unshallow`;
  },
  async prepare(directory) {
    await mkdir(directory, { recursive: true });
    const archive = join(directory, "source.tar");
    await run("git", ["-C", rootFolder(), "archive", "--output", archive, commit]);
    await run("tar", ["-xf", archive], { directory });
    await rm(archive);
    // Agents and standalone supernodes do not load the RocksDB addon, so it is compiled on demand.
    const quiet = ["--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"];
    await run("npm", ["ci", "--prefix", directory, "--include=dev", ...quiet], { directory });
    const compiler = join(directory, "node_modules", ".bin", "tsc");
    await run(process.execPath, [compiler, "-b", "packages/cli", "--noCheck"], { directory });
  },
};

export function releasedProgram(): string {
  return join(programFolder(releasedNeed), "packages", "cli", "bin", "sampan.cjs");
}

/** Compiles the RocksDB addon, which stores and PD members need, unless it is up to date. */
export async function buildReleasedAddon(): Promise<void> {
  const directory = programFolder(releasedNeed);
  await run(process.execPath, [join("packages", "rocksdb", "build.mjs")], { directory });
}
