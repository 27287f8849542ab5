// Packs tar files with a fixed order, owner, mode and time, so that the same files give the same bytes.

import { spawnSync } from "node:child_process";
import { renameSync } from "node:fs";
import { run } from "./run.ts";

/** Packs `names` of `folder` into `target`, which is compressed if its name ends with "gz". */
export function packTar(
  root: string,
  target: string,
  folder: string,
  names: readonly string[],
): void {
  const fixed = fixedTarFlags(root);
  const partial = `${target}.partial`;
  run("tar", [...fixed, target.endsWith("gz") ? "-czf" : "-cf", partial, "-C", folder, ...names]);
  renameSync(partial, target);
}

export function fixedTarFlags(root: string): string[] {
  const owner = ["--owner=0", "--group=0", "--numeric-owner", "--mode=u=rwX,go=rX"];
  return ["--format=gnu", "--sort=name", `--mtime=@${sourceDate(root)}`, ...owner];
}

/** Returns SOURCE_DATE_EPOCH, or the time of the last commit, or without git the present time. */
export function sourceDate(root: string): number {
  const commit = spawnSync("git", ["log", "-1", "--format=%ct"], { cwd: root, encoding: "utf8" });
  return Number(process.env["SOURCE_DATE_EPOCH"] || commit.stdout || Math.floor(Date.now() / 1000));
}
