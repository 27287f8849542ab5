// Copies Node, the addon and the libraries that they load from the toolchain into the archive's folder.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { type Linkage, linkageProblems, parseLinkage, replaceInStrings } from "./elf.ts";
import { filesBelow } from "./files.ts";
import type { NativeComponent } from "./release.ts";
import { run } from "./run.ts";
import {
  glibc,
  installedPackages,
  platform,
  shippedVersions,
  type Toolchain,
} from "./toolchain.ts";

/** Returns the packages that it took files from. */
export function stageNative(
  staged: string,
  addon: string,
  { prefix }: Toolchain,
): NativeComponent[] {
  const stagedAddon = join(staged, "lib", "sampan_rocksdb.node");
  const sources = new Map([
    [join(staged, "libexec", "node"), join(prefix, "bin", "node")],
    [stagedAddon, addon],
  ]);
  // The loop also visits the libraries that it adds.
  for (const [target, source] of sources) {
    mkdirSync(dirname(target), { recursive: true });
    run(join(prefix, "bin", "strip"), ["--strip-unneeded", "-o", target, source]);
    if (target === stagedAddon) {
      run(join(prefix, "bin", "patchelf"), ["--force-rpath", "--set-rpath", "$ORIGIN", target]);
    }
    // OpenSSL looks for its configuration, modules and CAs below the prefix, which another user of a
    // server might be able to create. Only root writes to /etc, and /etc/ssl is the usual place.
    const binary = readFileSync(target);
    replaceInStrings(binary, prefix, "/etc");
    writeFileSync(target, binary);
    for (const name of readLinkage(prefix, target).libraries) {
      sources.set(join(staged, "lib", name), join(prefix, "lib", name));
    }
  }
  const taken = new Set([...sources.values()].map((source) => relative(prefix, source)));
  return installedPackages(prefix)
    .filter(({ files }) => files.some((file) => taken.has(file)))
    .map(({ name, version, build, license }) => {
      if (!(name in shippedVersions)) throw new Error(`pin ${name} in tools/release/toolchain.ts`);
      const purl = `pkg:conda/${name}@${version}?build=${build}&channel=conda-forge&subdir=${platform}`;
      // conda-forge labels ICU as MIT, unlike the licence file in its package.
      return { name, version, license: name === "icu" ? "Unicode-3.0" : license, purl };
    });
}

/** The addon links only glibc. */
export function stageOptionalAddon(addon: string, target: string, { prefix }: Toolchain): void {
  run(join(prefix, "bin", "strip"), ["--strip-unneeded", "-o", target, addon]);
  // This overwrites the toolchain's path, which --remove-rpath would leave among the strings.
  run(join(prefix, "bin", "patchelf"), ["--force-rpath", "--set-rpath", "$ORIGIN", target]);
}

/** Throws if a file needs more than glibc, or names a folder of the build. */
export function verifyPortable(staged: string, { prefix }: Toolchain): void {
  const shipped = readdirSync(join(staged, "lib"));
  const problems = filesBelow(staged).flatMap((file) => {
    const content = readFileSync(file);
    const isElf = content.toString("latin1", 0, 4) === "\x7fELF";
    return [
      ...(isElf ? linkageProblems(readLinkage(prefix, file), glibc, shipped) : []),
      ...[prefix, dirname(staged)]
        .filter((path) => content.includes(path))
        .map((path) => `names ${path}`),
    ].map((problem) => `${relative(staged, file)} ${problem}`);
  });
  if (problems.length > 0) throw new Error(`the archive is not portable:\n${problems.join("\n")}`);
}

function readLinkage(prefix: string, file: string): Linkage {
  return parseLinkage(
    run(join(prefix, "bin", "readelf"), ["--dynamic", "--version-info", "--wide", file]),
  );
}
