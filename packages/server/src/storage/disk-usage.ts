// Measures the disks that hold a registry's blobs and metadata, and records their daily usage.
//
//   DIR/USAGE   {"PATH":[[atMs,usedBytes],…]}; may be deleted

import { readFile, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { type Env, errorMessage } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import { writeFileDurably } from "../data-directory/durable-file.ts";
import { addSample, dailyGrowth, type Sample } from "./disk-trend.core.ts";

export interface Disk {
  readonly path: string;
  readonly usedBytes: number;
  /** The bytes that this process may use. */
  readonly freeBytes: number;
  /** 0 if the filesystem has no fixed number. */
  readonly inodes: number;
  readonly freeInodes: number;
}

/** Returns one entry for each filesystem, under the first of its paths. */
export async function measureDisks(paths: readonly string[]): Promise<Disk[]> {
  const disks = new Map<number, Disk>();
  for (const path of paths) {
    const { dev } = await stat(path);
    if (disks.has(dev)) continue;
    const { blocks, bfree, bavail, bsize, files, ffree } = await statfs(path);
    // Some FUSE filesystems report no size.
    if (blocks === 0) continue;
    const bytes = { usedBytes: (blocks - bfree) * bsize, freeBytes: bavail * bsize };
    disks.set(dev, { path, ...bytes, inodes: files, freeInodes: ffree });
  }
  return [...disks.values()];
}

/** Records a sample if one is due, and returns the disk's growth in bytes per day. */
export async function trackGrowth(env: Env, directory: string, disk: Disk): Promise<number> {
  const file = join(directory, "USAGE");
  const history = tryParseJsonObject(await readFile(file, "utf8").catch(() => ""));
  const stored = history?.[disk.path];
  const before = Array.isArray(stored) ? stored.filter(isSample) : [];
  const now: Sample = [env.clock.now(), disk.usedBytes];
  const samples = addSample(before, now);
  if (samples !== before) {
    // This fails on a full disk, which has a finding of its own.
    await writeFileDurably(file, JSON.stringify({ ...history, [disk.path]: samples })).catch(
      (error: unknown) =>
        env.log.debug("cannot record the disk usage", { error: errorMessage(error) }),
    );
  }
  return dailyGrowth(samples, now);
}

function isSample(value: unknown): value is Sample {
  return Array.isArray(value) && value.length === 2 && value.every(Number.isFinite);
}
