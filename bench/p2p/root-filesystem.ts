// A blob that compresses like a real layer: the start of a tar of a Debian root filesystem.

import { readFileSync, statSync, writeFileSync } from "node:fs";
import { debianRootNeeds, debianRootTar } from "#clients/debian-root";
import { install } from "#clients/install";
import { BenchRefusal } from "../harness/result.ts";
import { sha256 } from "./random-blob.ts";
import type { Blob } from "./way.ts";

/** Writes the first `bytes` of the tar to `file`. The first call takes a few minutes. */
export async function rootFilesystem(file: string, bytes: number): Promise<Blob> {
  await install(debianRootNeeds);
  const { size } = statSync(debianRootTar);
  if (size < bytes) {
    const sizeMax = Math.floor(size / 1e6);
    throw new BenchRefusal(
      `the Debian root filesystem is too small: use --size ${sizeMax} or less`,
    );
  }
  const content = readFileSync(debianRootTar).subarray(0, bytes);
  writeFileSync(file, content);
  return { file, bytes, hash: sha256(content) };
}
