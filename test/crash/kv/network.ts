// Puts nodes in network namespaces, with this process's namespace as their router. A link is cut by
// a routing rule that drops its packets, so neither side gets an error. The process must run in its
// own namespaces (clients/own-machine.ts), so that nothing outlives it.

import { mkdirSync, writeFileSync } from "node:fs";
import { canHaveOwnMachine } from "../../clients/own-machine.ts";
import { runSync, tryRunSync } from "../../harness/command.ts";
import type { Host } from "./cluster.ts";

/** One direction. */
export type Link = readonly [from: Host, to: Host];

/** Returns why namespaces cannot be created here, or null if they can. */
export function whyNoNamespaces(): string | null {
  if (!canHaveOwnMachine()) return "network namespaces need Linux, root, unshare and ip";
  const args = "--mount --net ip link add name near type veth peer name far".split(" ");
  const { code, stderr } = tryRunSync("unshare", args);
  return code === 0 ? null : `network namespaces are not allowed here (${stderr.trim()})`;
}

export function createHosts(count: number): readonly Host[] {
  mkdirSync("/run/netns", { recursive: true });
  runSync("mount", ["-t", "tmpfs", "tmpfs", "/run/netns"]);
  writeFileSync("/proc/sys/net/ipv4/ip_forward", "1");
  // Reverse path filtering would turn every one-way cut into a two-way cut.
  for (const devices of ["all", "default"]) {
    writeFileSync(`/proc/sys/net/ipv4/conf/${devices}/rp_filter`, "0");
  }
  return Array.from({ length: count }, (_, at) => addHost(at + 1));
}

/** Cuts the links while `work` runs. Clients in this process still reach every node. */
export async function whileCut<T>(links: readonly Link[], work: () => Promise<T>): Promise<T> {
  const rules = links.map(([from, to]) => `from ${from.address} to ${to.address} blackhole`);
  ip(rules.map((rule) => `rule add ${rule}`));
  try {
    return await work();
  } finally {
    ip(rules.map((rule) => `rule delete ${rule}`));
  }
}

function addHost(number: number): Host {
  const name = `node${number}`;
  const router = `10.78.${number}.1`;
  const address = `10.78.${number}.2`;
  ip([
    `netns add ${name}`,
    `link add name ${name} type veth peer name up0 netns ${name}`,
    `address add ${router}/24 dev ${name}`,
    `link set ${name} up`,
  ]);
  const devices = ["link set lo up", "link set up0 up", `address add ${address}/24 dev up0`];
  ip([...devices, `route add default via ${router}`], ["-n", name]);
  return { address, through: ["ip", "netns", "exec", name] };
}

/** Runs commands of ip(8). */
export function ip(commands: readonly string[], options: readonly string[] = []): void {
  runSync("ip", [...options, "-batch", "-"], { input: `${commands.join("\n")}\n` });
}
