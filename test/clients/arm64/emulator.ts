// Unpacks the arm64 image, and runs its Node under qemu-user.

import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { programFolder } from "../built-programs.ts";
import { unpackedPackages } from "../debian-packages.ts";

export const qemuNeed = unpackedPackages("qemu-user-static", ["qemu-user-static"]);
export const qemu = join(programFolder(qemuNeed), "usr/bin/qemu-aarch64-static");
/** qemu's default processor has pointer authentication, which is slow to emulate. */
export const processor = "neoverse-n1";

/** A Node, and the Sampan and RocksDB that go with it. */
export interface Machine {
  readonly name: string;
  /** The program, and its first arguments. */
  readonly node: readonly [string, ...string[]];
  readonly sampan: string;
  /** Makes a script of the clone use this machine's RocksDB. */
  readonly environment: Readonly<Record<string, string>>;
}

/** Unpacks the image's layers into `root`. */
export async function unpackImage(image: string, root: string): Promise<Machine> {
  const layout = `${root}-image`;
  await run("skopeo", ["--insecure-policy", "copy", `oci-archive:${image}`, `dir:${layout}`]);
  await mkdir(root);
  for (const { digest } of JSON.parse(await readFile(join(layout, "manifest.json"), "utf8")).layers)
    await run("tar", ["-xpzf", join(layout, digest.replace("sha256:", "")), "-C", root]);
  const installed = join(root, "opt/sampan");
  return {
    name: "arm64",
    node: [qemu, "-cpu", processor, "-L", root, join(installed, "libexec/node")],
    sampan: join(installed, "lib/sampan/packages/cli/bin/sampan.cjs"),
    environment: { SAMPAN_ROCKSDB_ADDON: join(installed, "lib/sampan_rocksdb.node") },
  };
}
