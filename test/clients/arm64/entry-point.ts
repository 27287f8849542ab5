// Starts the image's entry point inside its own files, as a container would. The kernel passes each arm64
// program to qemu. That setting belongs to a new user namespace, which needs Linux 6.7.

import { match } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { run, tryRun } from "../../harness/command.ts";
import { processor, qemu } from "./emulator.ts";

const namespace = ["--user", "--map-root-user", "--mount", "sh", "-ec"];
const mount = "mount -t binfmt_misc none /proc/sys/fs/binfmt_misc";
/** From offset 18, an ELF header has the processor. `F` opens qemu at once, outside the new root. */
const rule = String.raw`:arm64:M:18:\xb7\x00::${qemu}:F`;

export async function canRegisterQemu(): Promise<boolean> {
  return (await tryRun("sh", ["-c", 'unshare "$@"', "sh", ...namespace, mount])).code === 0;
}

export async function checkEntryPoint(root: string): Promise<void> {
  const readJson = async (name: string) =>
    JSON.parse(await readFile(join(`${root}-image`, name), "utf8"));
  const { digest } = (await readJson("manifest.json")).config;
  const { Env, Entrypoint } = (await readJson(digest.replace("sha256:", ""))).config;
  const script = `${mount}; printf %s "$0" > /proc/sys/fs/binfmt_misc/register; exec chroot "$@"`;
  const environment = { QEMU_CPU: processor };
  const env = ["/usr/bin/env", "-i", `QEMU_CPU=${processor}`, ...Env];
  const inside = (...args: string[]) =>
    run("unshare", [...namespace, script, rule, root, ...env, ...args], { environment });

  match(await inside(...Entrypoint, "version"), /linux\/arm64/);
  // Sampan and the chart start these programs.
  const programs = "id sampan && flock /tmp find /etc/os-release && node --print process.arch";
  match(await inside("sh", "-c", programs), /^uid=65532.*\n.*os-release\narm64\n$/);
  const authorities = await inside(
    "openssl",
    "storeutl",
    "-text",
    "-noout",
    "/usr/lib/ssl/cert.pem",
  );
  match(authorities, /ISRG Root X1/);
}
