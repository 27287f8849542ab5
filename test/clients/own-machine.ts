// Isolates the suite in Linux namespaces: a network with only loopback, and an overlay of /etc that
// disappears with the last process. A registry with a name and a certificate needs this for entries
// in /etc/hosts, a non-loopback address (docker trusts loopback), ports 443 and 8080, and CA
// certificates in the clients' standard locations.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isInstalled, launch } from "../harness/command.ts";
import type { Need } from "./client.ts";

export const machineNeeds: readonly Need[] = [
  { command: "unshare", packages: ["util-linux"] },
  { command: "mount", packages: ["mount"] },
  { command: "ip", packages: ["iproute2"] },
];

/** The name that the guides use. */
export const registryName = "registry.example.com";
/** An address in TEST-NET-1 (RFC 5737), which is never routed. */
export const registryAddress = "192.0.2.1";

const marker = "CLIENTS_ON_OWN_MACHINE";

export function isOwnMachine(): boolean {
  return process.env[marker] === "1";
}

export function canHaveOwnMachine(): boolean {
  return process.getuid?.() === 0 && isInstalled("unshare") && isInstalled("ip");
}

// The overlay's upper layer is a tmpfs, because the directory may itself be on an overlay. podman,
// containerd and runc store state in /run and /dev/shm, which parallel runs must not share.
const setUp = `
set -e
mount -t tmpfs tmpfs "$1"
mkdir "$1/upper" "$1/work"
mount -t overlay overlay -o "lowerdir=/etc,upperdir=$1/upper,workdir=$1/work" /etc
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs tmpfs /dev/shm
ip link set lo up
ip address add ${registryAddress}/32 dev lo
printf '127.0.0.1 localhost\\n${registryAddress} ${registryName}\\n' >/etc/hosts
shift
exec "$@"
`;

/** Runs the current command again in new namespaces, and returns its exit code. */
export async function runOnOwnMachine(): Promise<number> {
  const folder = await mkdtemp(join(tmpdir(), "sampan-clients-machine-"));
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const namespaces = ["--mount", "--net", "--propagation", "private"];
  const child = launch("unshare", [...namespaces, "sh", "-c", setUp, "sh", folder, ...again], {
    // No proxy is reachable from the new network.
    environment: { NO_PROXY: "*", no_proxy: "*", [marker]: "1" },
    stdin: "inherit",
    stdout: "inherit",
    stderr: "inherit",
    onInterrupt: "forward",
  });
  try {
    return (await child.ended).code ?? 1;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
