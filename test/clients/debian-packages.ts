// Unpacks Debian packages into the cache, because installing a server would start a system service.

import { existsSync } from "node:fs";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { isInstalled, run } from "../harness/command.ts";
import type { PreparedNeed } from "./client.ts";

/** The packages have the versions of the machine's release. */
export function unpackedPackages(command: string, packages: readonly string[]): PreparedNeed {
  return {
    command,
    version: "unpacked",
    whyUnavailable: () => (isInstalled("apt-get") ? null : "needs apt-get"),
    async prepare(folder) {
      const downloads = join(folder, "apt");
      for (const name of ["lists", "archives"]) {
        await mkdir(join(downloads, name, "partial"), { recursive: true });
      }
      const options = [
        `Dir::State::lists=${downloads}/lists`,
        `Dir::Cache=${downloads}`,
        "Debug::NoLocking=true",
      ].flatMap((option) => ["-o", option]);
      await run("apt-get", [...options, "update"]);
      // This also downloads the libraries that the machine lacks.
      const only = ["--download-only", "--reinstall", "--no-install-recommends", "-y"];
      await run("apt-get", [...options, "install", ...only, ...packages]);
      for (const name of await readdir(join(downloads, "archives"))) {
        if (!name.endsWith(".deb")) continue;
        await run("dpkg-deb", ["--extract", join(downloads, "archives", name), folder]);
      }
      await rm(downloads, { recursive: true });
    },
  };
}

/** Returns the `LD_LIBRARY_PATH` for the programs that were unpacked into `root`. */
export function libraryPath(root: string): string {
  const folders = ["usr/lib", "lib"].flatMap((name) =>
    ["x86_64-linux-gnu", "aarch64-linux-gnu"].map((system) => join(root, name, system)),
  );
  return folders.filter(existsSync).join(":");
}
