// Finds the other ports on which a machine may pull from a mirrored host. A table for HOST also matches
// HOST:PORT, and the tools then fail on the invalid name MIRROR/HOST:PORT. No prefix can exclude all ports,
// so each one needs a table of its own. Setup writes none unasked: in any drop-in, it would override a later
// block of HOST (a shorter prefix), or of HOST:PORT in registries.conf (an earlier file).
//
// The only mirror name that stays valid before ":PORT" is a bare host, and then the pull would go to
// whatever listens on that port of this machine.

import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { homeDirectory } from "../../home.ts";
import type { SetupRequest } from "../container-runtime.ts";

/** Larger files, and further entries of a directory, are not searched. */
const fileBytesMax = 32 * 1024 * 1024;
const entriesMax = 1_000;
const hostAndPort = /(?<![\w.-])[\w.-]{1,253}:\d{1,5}(?![\w.-])/g;

/**
 * Returns each HOST:PORT in the request, in the tools' logins, certificates, images and units, and in
 * `configFiles`. Comments and the agent's own address do not count.
 */
export async function findUsedPorts(
  { environment, mirror, registries, root }: SetupRequest,
  configFiles: readonly string[],
): Promise<string[]> {
  const home = homeDirectory(environment);
  const { DOCKER_CONFIG, REGISTRY_AUTH_FILE, XDG_CONFIG_HOME, XDG_DATA_HOME, XDG_RUNTIME_DIR } =
    environment;
  const configs = [join(root, "etc"), XDG_CONFIG_HOME || join(home, ".config")];
  const stores = [join(root, "var/lib"), XDG_DATA_HOME || join(home, ".local/share")];
  const within = (folders: string[], names: string[]): string[] =>
    folders.flatMap((folder) => names.map((name) => join(folder, "containers", name)));
  const paths = [
    ...configFiles,
    ...(REGISTRY_AUTH_FILE ? [REGISTRY_AUTH_FILE] : []),
    ...within(XDG_RUNTIME_DIR ? [XDG_RUNTIME_DIR] : [], ["auth.json"]),
    ...within(configs, ["auth.json", "policy.json", "certs.d", "registries.d", "systemd"]),
    ...within(
      stores,
      ["overlay", "vfs", "btrfs", "zfs"].map((driver) => `storage/${driver}-images/images.json`),
    ),
    join(root, `run/containers/${process.getuid?.()}/auth.json`),
    join(root, "etc/docker/certs.d"),
    join(DOCKER_CONFIG || join(home, ".docker"), "config.json"),
  ];
  const found = new Set<string>();
  const search = (text: string): void => {
    for (const [name] of text.matchAll(hostAndPort)) found.add(name);
  };
  search(registries.join(" "));
  for (const path of new Set(paths)) {
    search(await readText(path));
    for (const name of (await readdir(path).catch((): string[] => [])).slice(0, entriesMax)) {
      search(`${name} ${await readText(join(path, name))}`);
    }
  }
  found.delete(mirror);
  return [...found];
}

/** A file that is missing or belongs to another user counts as empty. */
async function readText(path: string): Promise<string> {
  const info = await stat(path).catch(() => null);
  if (info === null || !info.isFile() || info.size > fileBytesMax) return "";
  const text = await readFile(path, "latin1").catch(() => "");
  return text.replace(/^[ \t]*#.*/gm, "");
}
