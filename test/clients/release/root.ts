// Root filesystems without Node, a compiler or RocksDB, and how to run a command in one.

import { cp, mkdir, mkdtemp, symlink } from "node:fs/promises";
import { machine } from "node:os";
import { join } from "node:path";
import { isInstalled, run } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import type { PreparedNeed } from "../client.ts";
import { debianRootNeeds, debianRootTar } from "../debian-root.ts";
import { install } from "../install.ts";

export const nobody = 65534;

/** conda-forge's repackaging of the glibc of Enterprise Linux 8. */
const oldGlibc: PreparedNeed = {
  command: "glibc",
  version: "2.28",
  whyUnavailable: () => (isInstalled("micromamba") ? null : "micromamba is not installed"),
  async prepare(folder) {
    const spec = `sysroot_linux-${machine() === "x86_64" ? "64" : machine()}==${oldGlibc.version}`;
    const channel = ["--override-channels", "--channel", "conda-forge"];
    await run("micromamba", ["create", "--yes", "--prefix", folder, ...channel, spec]);
  },
};

/** Unpacks a minimal Debian into a new folder in `folder`. */
export async function createRoot(folder: string): Promise<string> {
  await install(debianRootNeeds);
  const root = await mkdtemp(join(folder, "debian-"));
  await run("tar", ["-xf", debianRootTar, "-C", root]);
  return root;
}

/** Creates a root that has only glibc 2.28 and a static busybox. */
export async function createOldGlibcRoot(folder: string): Promise<string> {
  await install([oldGlibc, { command: "/bin/busybox", packages: ["busybox-static"] }]);
  const root = await mkdtemp(join(folder, "glibc-"));
  for (const name of ["bin", "dev", "proc", "tmp"]) await mkdir(join(root, name));
  const libraries = join(
    programFolder(oldGlibc),
    `${machine()}-conda-linux-gnu`,
    "sysroot",
    "lib64",
  );
  await run("cp", ["-a", `${libraries}/.`, join(root, "lib64")]);
  await symlink("lib64", join(root, "lib"));
  await cp("/bin/busybox", join(root, "bin", "busybox"), { dereference: true });
  for (const name of ["sh", "readlink", "tar"]) await symlink("busybox", join(root, "bin", name));
  await run("chmod", ["1777", join(root, "tmp")]);
  await run("chmod", ["755", root]);
  return root;
}

/** Returns the arguments of `unshare` that precede a command. The mounts end with that command. */
export function inRoot(root: string, { uid = 0 }: { readonly uid?: number } = {}): string[] {
  const mounts = 'mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev"';
  return [
    "--mount",
    "sh",
    "-c",
    `${mounts} && exec chroot --userspec=${uid}:${uid} "$0" "$@"`,
    root,
  ];
}
