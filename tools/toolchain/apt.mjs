// Unpacks the distribution's packages into a folder, without root. apt reads the system's sources, keys
// and proxy, so it verifies what it downloads as usual, but it keeps its state in our folder.

import {
  mkdirSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { whyTooOld } from "../../packages/rocksdb/toolchain.mjs";
import { capture, run } from "./run.mjs";

/** The linker reads these, but a program must keep using the system's, which match its loader. */
const systemRuntimes = ["libc6", "libgcc-s1", "libstdc++6"];
/** Packages name files both with and without /usr, as the system links one to the other. */
const mergedFolders = ["bin", "lib", "lib64", "sbin"];
// The system's hooks update its own files, which only root may do.
const aptConfiguration = `
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
#clear APT::Install::Pre-Invoke;
#clear APT::Install::Post-Invoke-Success;
#clear AptCli::Hooks;
Acquire::Languages "none";
Acquire::Retries "3";
Acquire::IndexTargets::deb::Contents-deb::DefaultEnabled "false";
Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";
APT::Install-Recommends "false";
Debug::NoLocking "true";
`;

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
      const library = /^(?:usr\/)?lib\/[^/]+-linux-[^/]+\/([^/]+\.so\.[^/]+|librocksdb\.so)$/.exec(
        file,
      );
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
  for (const folder of ["lists", "archives", "no-archives"])
    mkdirSync(join(state, folder, "partial"), { recursive: true });
  writeFileSync(join(state, "status"), "");
  writeFileSync(join(state, "apt.conf"), aptConfiguration);
  const folders = {
    "Dir::State": state,
    "Dir::State::lists": join(state, "lists"),
    "Dir::State::status": join(state, "status"),
    "Dir::Cache": state,
    "Dir::Cache::archives": join(state, "archives"),
    "Dir::Cache::pkgcache": join(state, "pkgcache.bin"),
  };
  const options = [
    ...["--quiet", "--yes", "--config-file", join(state, "apt.conf")],
    ...Object.entries(folders).flatMap(([name, path]) => ["-o", `${name}=${path}`]),
  ];
  const env = { ...process.env, LC_ALL: "C" };
  // One broken source fails the update, although the others may have all that is needed.
  const update = await capture("apt-get", [...options, "update"], { env });
  const install = [...options, "install", "--download-only", ...wanted];
  // apt prints only the files that it does not have yet.
  const all = ["--print-uris", "-o", `Dir::Cache::archives=${join(state, "no-archives")}`];
  const plan = await run("apt-get", [...install, ...all], env).catch((error) => {
    const problems = update.output.split("\n").filter((line) => /^[EW]: /.test(line));
    throw new Error([error.message, ...problems].join("\n"));
  });
  const packages = [...plan.matchAll(/^'(.+)' (([^_ ]+)_(\S+)\.deb) (\d+)/gm)].map(
    ([, uri, file, name, version, bytes]) => ({
      name,
      version,
      bytes: Number(bytes),
      // apt verifies the files of a local mirror where they are.
      path: uri.startsWith("file:")
        ? decodeURIComponent(new URL(uri).pathname)
        : join(state, "archives", file),
    }),
  );
  const version = packages.find(({ name }) => name === "librocksdb-dev")?.version ?? "";
  const [, major, minor] = /(\d+)\.(\d+)/.exec(version) ?? [];
  const tooOld = whyTooOld("the distribution", Number(major), Number(minor));
  if (tooOld !== null) throw new Error(tooOld);
  announce(
    wanted,
    packages.map(({ bytes }) => bytes),
  );
  await run("apt-get", install, env);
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
