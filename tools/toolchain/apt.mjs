// Unpacks the distribution's packages into a folder, without root. apt reads the system's sources, keys
// and proxy, so it verifies what it downloads as usual, but it keeps its state in our folder.

import { mkdirSync, readdirSync, readlinkSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { whyTooOld } from "../../packages/rocksdb/toolchain.mjs";
import { planDownload } from "./apt-download.mjs";
import { run } from "./run.mjs";

/** The linker reads these, but a program must keep using the system's, which match its loader. */
const systemRuntimes = ["libc6", "libc6-dev", "libgcc-s1", "libstdc++6"];
const sharedLibraryPath = /^(?:usr\/)?lib\/[^/]+-linux-[^/]+\/([^/]+\.so(?:\.[^/]+)?)$/;
/** Packages name files both with and without /usr, as the system links one to the other. */
const mergedFolders = ["bin", "lib", "lib64", "sbin"];

/** @type {import("./provide.mjs").Installer} */
export async function installWithApt({ prefix, downloads, systemCompiler, announce }) {
  const wanted = ["librocksdb-dev", ...(systemCompiler === null ? ["g++", "libssl-dev"] : [])];
  const root = join(prefix, "root");
  const libraries = join(prefix, "lib");
  mkdirSync(libraries);
  for (const folder of mergedFolders) {
    mkdirSync(join(root, "usr", folder), { recursive: true });
    symlinkSync(join("usr", folder), join(root, folder));
  }
  for (const { name, path } of await download(wanted, downloads, announce)) {
    const unpacked = join(prefix, "unpacked");
    try {
      await run("dpkg-deb", ["--extract", path, unpacked]);
    } catch (error) {
      // apt takes a file of the right size for complete, and would never replace a damaged one.
      if (path.startsWith(downloads)) rmSync(path, { force: true });
      throw error;
    }
    for (const file of moveInto(root, unpacked)) {
      const library = sharedLibraryPath.exec(file);
      if (library === null || systemRuntimes.includes(name)) continue;
      symlinkSync(join(root, file), join(libraries, library[1]));
    }
    rmSync(unpacked, { recursive: true });
  }
  mkdirSync(join(prefix, "include"));
  symlinkSync(join(root, "usr", "include", "rocksdb"), join(prefix, "include", "rocksdb"));
  if (systemCompiler !== null) return { compiler: systemCompiler, flags: [], searchPaths: {} };
  const programs = join(root, "usr", "bin");
  return {
    compiler: join(programs, "g++"),
    flags: [`--sysroot=${root}`],
    searchPaths: { PATH: programs, LD_LIBRARY_PATH: libraries },
  };
}

/**
 * Downloads the packages and all that they depend on, whether or not it is installed, so that later changes
 * to the system do not break the toolchain. apt resumes the files of an interrupted run.
 *
 * @param {string[]} wanted
 * @param {string} state
 * @param {import("./provide.mjs").Install["announce"]} announce
 * @returns {Promise<{ name: string, path: string }[]>}
 */
async function download(wanted, state, announce) {
  const { packages, fetch } = await planDownload(wanted, state);
  const version = packages.find(({ name }) => name === "librocksdb-dev")?.version ?? "";
  const [, major, minor] = /(\d+)\.(\d+)/.exec(version) ?? [];
  const tooOld = whyTooOld("the distribution", Number(major), Number(minor));
  if (tooOld !== null) throw new Error(tooOld);
  announce(
    wanted,
    packages.map(({ bytes }) => bytes),
  );
  await fetch();
  return packages;
}

/**
 * Moves a package's files, except for its documentation, and keeps its absolute links inside the root.
 *
 * @param {string} root
 * @param {string} unpacked
 * @param {string} [folder]
 * @returns {string[]} their paths, relative to the root.
 */
function moveInto(root, unpacked, folder = "") {
  return readdirSync(join(unpacked, folder), { withFileTypes: true }).flatMap((entry) => {
    const file = join(folder, entry.name);
    if (file === "usr/share" || (mergedFolders.includes(file) && !entry.isDirectory())) return [];
    if (entry.isDirectory()) return moveInto(root, unpacked, file);
    const source = join(unpacked, file);
    const target = entry.isSymbolicLink() ? readlinkSync(source) : "";
    if (target.startsWith("/")) {
      rmSync(source);
      symlinkSync(join(root, target), source);
    }
    mkdirSync(dirname(join(root, file)), { recursive: true });
    renameSync(source, join(root, file));
    return [file];
  });
}
