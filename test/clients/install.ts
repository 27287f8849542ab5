// Finds missing clients and installs them, from Debian or Ubuntu packages (as root) or by building
// them.

import { isInstalled, run } from "../harness/command.ts";
import { build, isBuilt, isPrepared, prepare, programFolder } from "./built-programs.ts";
import type { BuiltNeed, DebianNeed, Need, PreparedNeed } from "./client.ts";

// The packages that the clients also need: policy files, networking and storage drivers.
const companions = [
  "golang-github-containers-common",
  "containernetworking-plugins",
  "netavark",
  "aardvark-dns",
  "conmon",
  "crun",
  "fuse-overlayfs",
  "iptables",
  "slirp4netns",
  "uidmap",
];
const installTimeoutMs = 600_000;

export function missingNeeds(needs: readonly Need[]): Need[] {
  return needs.filter((need) => {
    if (isBuiltHere(need)) return !isBuilt(need);
    return isPreparedHere(need) ? !isPrepared(need) : !isInstalled(need.command);
  });
}

/** Returns a PATH in which the built programs come first. */
export function searchPath(needs: readonly Need[], path: string): string {
  return [...needs.filter(isBuiltHere).map(programFolder), path].join(":");
}

/** Throws with the output of apt or the compiler on failure. */
export async function install(needs: readonly Need[]): Promise<void> {
  const nameOf = (need: Need): string => ("version" in need ? programFolder(need) : need.command);
  const missing = new Map(missingNeeds(needs).map((need) => [nameOf(need), need]));
  const debian = [...missing.values()].filter((need): need is DebianNeed => "packages" in need);
  if (debian.length > 0) await installPackages(debian);
  const buildAll = async () => {
    for (const need of missing.values()) if (isBuiltHere(need)) await build(need);
  };
  // Preparing spends much of its time on downloads, so it runs while the compilers work.
  const preparations = [...missing.values()]
    .filter(isPreparedHere)
    .filter((need) => need.whyUnavailable() === null)
    .map(prepare);
  for (const result of await Promise.allSettled([buildAll(), ...preparations])) {
    if (result.status === "rejected") throw result.reason;
  }
}

/** Returns a hint on how to install the missing programs. */
export function adviceFor(needs: readonly Need[]): string {
  const own = needs.flatMap((need) => {
    if (isPreparedHere(need)) return need.whyUnavailable() ?? [];
    return "advice" in need ? need.advice : [];
  });
  return own.length > 0 ? [...new Set(own)].join("; ") : "run with --install";
}

function isBuiltHere(need: Need): need is BuiltNeed {
  return "module" in need;
}

function isPreparedHere(need: Need): need is PreparedNeed {
  return "prepare" in need;
}

async function installPackages(needs: readonly DebianNeed[]): Promise<void> {
  if (process.getuid?.() !== 0 || !isInstalled("apt-get")) return;
  console.log(`installing ${needs.map((need) => need.command).join(", ")}`);
  const apt = (...args: string[]) =>
    run("apt-get", args, {
      environment: { DEBIAN_FRONTEND: "noninteractive" },
      timeoutMs: installTimeoutMs,
    });
  await apt("update");
  const known = await knownPackages([...needs.flatMap((need) => need.packages), ...companions]);
  const isKnown = (name: string): boolean => known.has(name);
  const chosen = needs.map(({ packages }) => packages.find(isKnown) ?? packages[0] ?? "");
  await apt("install", "-y", "--no-install-recommends", ...chosen, ...companions.filter(isKnown));
}

/** Returns the names that apt can install. */
async function knownPackages(names: readonly string[]): Promise<Set<string>> {
  const policies = await run("apt-cache", ["policy", ...names], { environment: { LC_ALL: "C" } });
  return new Set(policies.match(/^\S+(?=:\n.*\n +Candidate: (?!\(none\)))/gm));
}
