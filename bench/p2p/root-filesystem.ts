// An uncompressed tar of a Debian root filesystem, built once into the cache of the client suite.

import { readFileSync, statSync, writeFileSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { programFolder } from "#clients/built-programs";
import type { PreparedNeed } from "#clients/client";
import { run } from "#clients/command";
import { install } from "#clients/install";
import { BenchRefusal } from "../harness/result.ts";
import { sha256 } from "./random-blob.ts";
import type { Blob } from "./way.ts";

const release = "bookworm";

const tarNeed: PreparedNeed = {
  command: "debian-root",
  version: release,
  whyUnavailable: () => (process.getuid?.() === 0 ? null : "debootstrap needs root"),
  async prepare(folder) {
    const root = join(folder, "root");
    await mkdir(root, { recursive: true });
    // In a mount namespace, so that a failure cannot leave /proc mounted in the cache.
    await run("unshare", ["--mount", "debootstrap", "--variant=minbase", release, root]);
    // Container images leave out the downloaded packages and the package lists too.
    const excluded = ["--exclude=./var/cache/apt", "--exclude=./var/lib/apt/lists"];
    const options = ["--sort=name", "--numeric-owner", ...excluded];
    await run("tar", [...options, "-C", root, "-cf", join(folder, "root.tar"), "."]);
    await rm(root, { recursive: true });
  },
};

/** Writes the first `bytes` of the tar to `file`. The first call takes a few minutes. */
export async function rootFilesystem(file: string, bytes: number): Promise<Blob> {
  await install([
    { command: "debootstrap", packages: ["debootstrap"] },
    { command: "unshare", packages: ["util-linux"] },
    tarNeed,
  ]);
  const tar = join(programFolder(tarNeed), "root.tar");
  const { size } = statSync(tar);
  if (size < bytes) {
    const sizeMax = Math.floor(size / 1e6);
    throw new BenchRefusal(
      `the Debian root filesystem is too small: use --size ${sizeMax} or less`,
    );
  }
  const content = readFileSync(tar).subarray(0, bytes);
  writeFileSync(file, content);
  return { file, bytes, hash: sha256(content) };
}
