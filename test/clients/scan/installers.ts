// Installs packages into a directory with their ecosystem's own package manager.

import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isInstalled, run } from "../../harness/command.ts";
import type { Need, PreparedNeed } from "../client.ts";

export const installerNeeds: readonly Need[] = [
  { command: "debootstrap", packages: ["debootstrap"] },
  { command: "unshare", packages: ["util-linux"] },
  { command: "pip3", packages: ["python3-pip"] },
];

/** Installs Debian 12 without its security updates. */
export async function installDebian(root: string, packages: readonly string[]): Promise<void> {
  const options = ["--variant=minbase", `--include=${packages.join(",")}`];
  // In a mount namespace, so that a failure cannot leave /proc mounted in the cache.
  await run("unshare", ["--mount", "debootstrap", ...options, "bookworm", root]);
  await removeAptCaches(root);
}

/** Adds packages to a Debian system. */
export async function installWithApt(root: string, packages: readonly string[]): Promise<void> {
  const environment = { DEBIAN_FRONTEND: "noninteractive" };
  const apt = (...args: string[]) =>
    run("chroot", [root, "apt-get", "-o", "Acquire::Languages=none", ...args], { environment });
  await apt("update");
  const options = ["--yes", "--no-install-recommends", "-o", "DPkg::Options::=--force-unsafe-io"];
  await apt("install", ...options, ...packages);
  await removeAptCaches(root);
}

async function removeAptCaches(root: string): Promise<void> {
  for (const path of ["var/cache/apt", "var/lib/apt/lists"]) {
    await rm(join(root, path), { recursive: true, force: true });
  }
}

export async function installNpm(
  directory: string,
  dependencies: Readonly<Record<string, string>>,
): Promise<void> {
  await mkdir(directory, { recursive: true });
  const manifest = { name: "app", version: "1.0.0", dependencies };
  await writeFile(join(directory, "package.json"), JSON.stringify(manifest));
  const options = ["--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"];
  await run("npm", ["install", "--prefix", directory, ...options], { directory });
}

/** Old releases have no wheels for this machine's Python, so it takes those for Python 3.11. */
export async function installPython(target: string, packages: readonly string[]): Promise<void> {
  const options = ["--no-deps", "--no-compile", "--disable-pip-version-check"];
  const wheels = ["--python-version", "3.11", "--only-binary", ":all:"];
  await run("pip3", ["install", ...options, ...wheels, "--target", target, ...packages]);
}

/** Creates an environment from conda-forge. `args` are package specifications and options. */
export async function installConda(prefix: string, args: readonly string[]): Promise<void> {
  const channel = ["--override-channels", "--channel", "conda-forge"];
  await run("micromamba", ["create", "--yes", "--prefix", prefix, ...channel, ...args]);
}

/** A package from conda-forge. Its programs are in `bin` of the need's folder. */
export function condaNeed(name: string, version: string): PreparedNeed {
  return {
    command: name,
    version,
    whyUnavailable: () => (isInstalled("micromamba") ? null : "micromamba is not installed"),
    prepare: (folder) => installConda(folder, [`${name}==${version}`]),
  };
}
