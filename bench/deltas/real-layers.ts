// Pairs of layers with real packages, before and after an update. They are installed once, into the cache.

import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { build, isBuilt, isPrepared, prepare, programFolder } from "#clients/built-programs";
import type { PreparedNeed } from "#clients/client";
import { compress, compressors, goGzipProgram } from "#clients/deltas/go-gzip";
import { run } from "#harness/command";

export const layerKinds = ["Python", "npm", "Debian"] as const;
export type LayerKind = (typeof layerKinds)[number];

/** Installs the first or the second version of the files into an empty folder. */
type Install = (folder: string, isUpdated: boolean) => Promise<unknown>;

const installers: Readonly<Record<LayerKind, Install>> = {
  Python(folder, isUpdated) {
    const updated = isUpdated ? "django==5.1.4 requests==2.32.3" : "django==5.1.3 requests==2.32.2";
    const options =
      "--disable-pip-version-check --no-compile --only-binary :all: --python-version 3.12";
    const command = `-m pip install ${options} numpy==2.1.3 pandas==2.2.3 ${updated}`;
    return run("python3", [...command.split(" "), "--target", folder]);
  },
  npm(folder, isUpdated) {
    const updated = isUpdated ? "express@4.21.2 webpack@5.97.1" : "express@4.21.1 webpack@5.96.1";
    const same = "typescript@5.6.3 lodash@4.17.21 eslint@9.14.0 rxjs@7.8.1 date-fns@4.1.0";
    const options = "--no-audit --no-fund --no-update-notifier --ignore-scripts";
    return run("npm", [...`install ${options} ${same} ${updated}`.split(" "), "--prefix", folder]);
  },
  /** The versions of the machine's point release, and those of its security archive. */
  async Debian(folder, isUpdated) {
    const updated = [
      "libc6",
      "libssl3",
      "openssl",
      "perl-base",
      "libperl5.36",
      "perl-modules-5.36",
    ];
    updated.push("python3.11-minimal", "libpython3.11-stdlib", "libpython3.11-minimal");
    const same =
      "coreutils bash dpkg apt libapt-pkg6.0 libstdc++6 tar util-linux findutils grep sed gzip";
    const names = updated.map((name) => `${name}/${isUpdated ? "bookworm-security" : "bookworm"}`);
    names.push(...same.split(" "), "libgnutls30", "libdb5.3", "libsqlite3-0");
    await run("apt-get", ["download", ...names], { directory: folder });
    for (const name of readdirSync(folder)) {
      await run("dpkg-deb", ["--extract", join(folder, name), folder]);
      rmSync(join(folder, name));
    }
  },
};

function needOf(kind: LayerKind): PreparedNeed {
  return {
    command: `layers-${kind.toLowerCase()}`,
    version: goGzipProgram.version,
    whyUnavailable: () => null,
    async prepare(folder) {
      if (!isBuilt(goGzipProgram)) await build(goGzipProgram);
      for (const version of [1, 2]) {
        const [files, tar] = [join(folder, "files"), join(folder, `${version}.tar`)];
        mkdirSync(files, { recursive: true });
        await installers[kind](files, version === 2);
        // An installer gives every file a new time. Debian's packages have times of their own.
        const times = kind === "Debian" ? [] : [`--mtime=@${1_700_000_000 + version * 86_400}`];
        await run("tar", ["--sort=name", ...times, "-cf", tar, "-C", files, "."]);
        rmSync(files, { recursive: true });
        for (const compressor of compressors) await compress(tar, compressor);
      }
    },
  };
}

/** Returns the paths of both tars. Their compressed forms have the suffixes `.gzip` and `.pgzip`. */
export async function realLayers(kind: LayerKind): Promise<readonly [string, string]> {
  const need = needOf(kind);
  if (!isPrepared(need)) await prepare(need);
  return [join(programFolder(need), "1.tar"), join(programFolder(need), "2.tar")];
}
