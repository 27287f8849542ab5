// Starts a private containerd for ctr and CRI, with its root, state and socket in the client's
// directory.

import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run, startDaemon } from "../../harness/command.ts";
import type { Bench, Need } from "../client.ts";

export const containerdNeeds: readonly Need[] = [
  { command: "containerd", packages: ["containerd"] },
  { command: "ctr", packages: ["containerd"] },
  { command: "runc", packages: ["runc"] },
  { command: "busybox", packages: ["busybox-static"] },
];

export interface Containerd {
  readonly socket: string;
  /** Its `config.toml`. */
  readonly configuration: string;
  /** The folder of `hosts.toml` files. */
  readonly hostsFolder: string;
  /** Adds the registry's CA certificate to `hosts.toml`. */
  trust(authority: string): Promise<void>;
}

/** The name under which `hosts.toml` maps the registry, as a cluster would name it. */
export const mappedHost = "images.example";
/** A test that runs pods must import an image under this name. */
export const pauseImage = "localhost/pause:1";

/**
 * If `maps` is false, no `hosts.toml` is written and containerd resolves registries by name only.
 */
export async function startContainerd(bench: Bench, maps = true): Promise<Containerd> {
  const at = (name: string) => join(bench.folder, name);
  const hostsFolder = at("certs.d");
  if (maps) await writeHosts(hostsFolder, bench, null);
  const socket = at("containerd.sock");
  await writeFile(at("containerd.toml"), configuration(bench.folder, hostsFolder));
  const daemon = startDaemon("containerd", ["-c", at("containerd.toml")], {
    logFile: at("containerd.log"),
  });
  bench.atEnd(() => daemon.stop());
  // ctr pauses before it retries a socket that does not exist yet.
  await daemon.ready(() => existsSync(socket) && run("ctr", ["-a", socket, "version"]), {
    retryErrors: true,
  });
  const trust = (authority: string) => writeHosts(hostsFolder, bench, authority);
  return { socket, configuration: at("containerd.toml"), hostsFolder, trust };
}

/** Writes one directory per host name: the registry's own address and the mapped name. */
async function writeHosts(folder: string, bench: Bench, authority: string | null): Promise<void> {
  const { host } = bench.registry;
  const url = `${bench.registry.authority === null ? "http" : "https"}://${host}`;
  // The CA is set twice, because containerd falls back to `server` if the host lacks the content.
  const ca = authority === null ? "" : `ca = "${authority}"`;
  const toml = (server: string) => `server = "${server}"
${ca}

[host."${url}"]
  capabilities = ["pull", "resolve", "push"]
  ${ca}
`;
  for (const name of [host, mappedHost]) {
    await mkdir(join(folder, name), { recursive: true });
    const server = name === host ? url : `https://${name}`;
    await writeFile(join(folder, name, "hosts.toml"), toml(server));
  }
}

function configuration(folder: string, hostsFolder: string): string {
  return `version = 2
root = "${join(folder, "root")}"
state = "${join(folder, "state")}"

[grpc]
  address = "${join(folder, "containerd.sock")}"

[ttrpc]
  address = "${join(folder, "containerd.sock.ttrpc")}"

[plugins."io.containerd.grpc.v1.cri"]
  disable_tcp_service = true
  sandbox_image = "${pauseImage}"
  restrict_oom_score_adj = true

[plugins."io.containerd.grpc.v1.cri".registry]
  config_path = "${hostsFolder}"
`;
}
