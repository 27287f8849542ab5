// Dragonfly 2 with its default settings and without a manager: a scheduler and a seed peer on the
// source's host, and a dfdaemon on every node. BENCH_DRAGONFLY names the folder with its programs.

import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "#harness/wait";
import { type Daemons, type FileSharing, outputOf, urlOf } from "./file-ways.ts";
import type { Host } from "./star.ts";
import type { Stage } from "./way.ts";

export const dragonflyFolder = process.env["BENCH_DRAGONFLY"] ?? "";

const programs = ["dfdaemon", "dfget", "scheduler"];
const schedulerPort = 8002;
/** The scheduler looks for new seed peers every 30 s. */
const seedDiscoveryMs = 31_000;

export const dragonfly: FileSharing = {
  name: "Dragonfly",
  missing: () =>
    dragonflyFolder !== "" && programs.every((name) => existsSync(program(name)))
      ? null
      : `Dragonfly: set BENCH_DRAGONFLY to a folder with ${programs.join(", ")}`,
  async start(scene) {
    return {
      ...(await startDragonfly(scene)),
      async dfget(node, blob, flags = []) {
        const output = outputOf(scene, node, blob);
        const args = [urlOf(scene, blob), "--output", output, "--endpoint", socketOf(scene, node)];
        await node.launch(program("dfget"), [...args, ...flags]).succeeded();
        checkSeedPeer(scene);
        return output;
      },
    };
  },
};

export async function startDragonfly(scene: Stage): Promise<Omit<Daemons, "dfget">> {
  const { origin, nodes } = scene.star;
  const originPids = [await startScheduler(scene), await startDaemon(scene, origin)];
  const nodePids = await Promise.all(nodes.map((node) => startDaemon(scene, node)));
  await sleep(seedDiscoveryMs);
  return { originPids, nodePids };
}

/** Throws if the seed peer has downloaded nothing. */
export function checkSeedPeer(scene: Stage): void {
  const seeded = readdirSync(join(homeOf(scene, scene.star.origin), "storage", "content", "tasks"));
  if (seeded.length === 0) throw new Error("Dragonfly did not use its seed peer");
}

async function startScheduler({ directory, star: { origin }, start }: Stage): Promise<number> {
  const home = join(directory, "scheduler");
  const config = writeYaml(home, "config", {
    server: {
      advertiseIP: origin.address,
      port: schedulerPort,
      host: "scheduler",
      logDir: join(directory, "logs"),
      pluginDir: join(home, "plugins"),
    },
    // Jobs need Redis.
    job: { enable: false },
  });
  const args = ["--config", config, "--dynconfig", join(home, "dynconfig.yaml")];
  const pid = start(origin, "scheduler", [program("scheduler"), ...args]);
  const listeners = () => origin.launch("ss", ["-Hltn", `sport = ${schedulerPort}`]).succeeded();
  await waitFor("Dragonfly's scheduler", async () => (await listeners()) !== "");
  return pid;
}

async function startDaemon(scene: Stage, host: Host): Promise<number> {
  const { origin } = scene.star;
  const name = `dfdaemon-${host.address}`;
  const home = homeOf(scene, host);
  const socketPath = socketOf(scene, host);
  const config = writeYaml(home, "config", {
    host: { hostname: name, ip: host.address },
    server: { pluginDir: join(home, "plugins"), cacheDir: join(home, "cache") },
    download: { server: { socketPath } },
    storage: { dir: join(home, "storage") },
    seedPeer: { enable: host === origin, type: "super" },
    proxy: {
      // The default mirror is a public registry.
      registryMirror: { addr: "http://127.0.0.1:9" },
      // The proxy uses P2P only for the requests that match a rule.
      rules: [{ regex: "blobs/sha256.*" }],
    },
  });
  const scheduler = { addr: `${origin.address}:${schedulerPort}` };
  const dynconfig = writeYaml(home, "dynconfig", { scheduler });
  const logs = join(scene.directory, "logs", name);
  const args = ["--config", config, "--dynconfig", dynconfig, "--log-dir", logs];
  const pid = scene.start(host, name, [program("dfdaemon"), ...args]);
  await waitFor(name, async () => existsSync(socketPath));
  return pid;
}

/** Writes JSON, which is valid YAML, and returns the path. */
function writeYaml(folder: string, name: string, content: object): string {
  const file = join(folder, `${name}.yaml`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, JSON.stringify(content, null, 2));
  return file;
}

function program(name: string): string {
  return resolve(dragonflyFolder, name);
}

function homeOf({ directory }: Stage, { address }: Host): string {
  return join(directory, address);
}

function socketOf(scene: Stage, host: Host): string {
  return join(homeOf(scene, host), "dfdaemon.sock");
}
