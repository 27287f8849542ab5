// An uncompressed tar of a minimal Debian root filesystem, built once into the cache.

import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../harness/command.ts";
import { programFolder } from "./built-programs.ts";
import type { Need, PreparedNeed } from "./client.ts";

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

/** Pass these to `install` before reading `debianRootTar`. */
export const debianRootNeeds: readonly Need[] = [
  { command: "debootstrap", packages: ["debootstrap"] },
  { command: "unshare", packages: ["util-linux"] },
  tarNeed,
];

export const debianRootTar = join(programFolder(tarNeed), "root.tar");
