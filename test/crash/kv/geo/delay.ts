// Adds a delay to the links between hosts (../network.ts). The router sends their packets through
// a TUN device, behind which delay.c holds them. This process's own packets are not delayed.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { launch, runSync, tryRunSync } from "../../../harness/command.ts";
import { root } from "../../../harness/root.ts";
import type { Host } from "../cluster.ts";
import { ip } from "../network.ts";

const compiler = process.env["CC"] ?? "cc";
const device = "wan";
const table = 100;

/** Returns why links cannot be delayed here, or null if they can. */
export function whyNoDelay(): string | null {
  if (!existsSync("/dev/net/tun")) return "delaying packets needs /dev/net/tun";
  const hasCompiler = tryRunSync(compiler, ["--version"]).code === 0;
  return hasCompiler ? null : "delaying packets needs a C compiler (CC, or cc)";
}

/** Delays each direction by `oneWayMs` until this process exits. */
export async function delayLinks(hosts: readonly Host[], oneWayMs: number): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-delay-"));
  try {
    const program = join(directory, "delay");
    const source = join(root, "test", "crash", "kv", "geo", "delay.c");
    runSync(compiler, ["-O2", "-Wall", "-Wextra", "-o", program, source]);
    const child = launch(program, [device, `${oneWayMs}`], { stdin: "pipe", stderr: "inherit" });
    await child.ready(() => child.output() !== "");
  } finally {
    rmSync(directory, { recursive: true });
  }
  // A delayed packet comes from the device, and then takes its usual route.
  ip([
    `link set ${device} txqueuelen 10000 up`,
    `route add default dev ${device} table ${table}`,
    ...hosts.flatMap((from) =>
      hosts.map((to) => `rule add from ${from.address} to ${to.address} table ${table}`),
    ),
    `rule add iif ${device} table main`,
  ]);
}
