// Pulls with dockerd through an agent, on both of its image stores. Few distributions package a
// recent enough dockerd, so this runs only where one is installed.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { run, startDaemon, tryRun } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { expectEqual } from "../registry/comparison.ts";
import { containerdNeeds, startContainerd } from "../registry/containerd.ts";
import { pushWithSkopeo } from "../registry/containers-tools.ts";
import { type AgentNode, answersOf, end, sampan, startAgent, startSupernode } from "./cluster.ts";

export const dockerEngine: Client = {
  name: "docker-engine",
  needs: [
    ...containerdNeeds,
    { command: "skopeo", packages: ["skopeo"] },
    { command: "docker", packages: ["docker-cli", "docker.io"] },
    { command: "dockerd", advice: "put dockerd of Docker 28 or later into the PATH" },
  ],
  needsRoot: true,
  // dockerd reads mirrors only from /etc/docker/certs.d, so setup and --undo change that directory.
  changesEtc: true,
  onlyWay: "http",
  mayBeMissing: true,
  prepare,
};

const stores = [
  { name: "containerd's image store", onContainerd: true },
  { name: "its own image store", onContainerd: false },
] as const;

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const { host, publicProject } = bench.registry;
  const layout = await bench.images.small(bench.folder);
  const image = `${host}/${publicProject}/docker-engine:v1`;
  await pushWithSkopeo(bench, layout, { image });
  const supernode = await startSupernode(join(bench.folder, "supernode"));
  bench.atEnd(() => end(supernode.daemon));
  const { invitation } = supernode;
  const agent = await startAgent({
    folder: join(bench.folder, "agent"),
    invitation,
    environment: {},
  });
  bench.atEnd(() => agent.stop());
  return stores.map(({ name, onContainerd }) => ({
    name: `pulls through the agent on ${name}`,
    run: async () => {
      const docker = await startDocker(bench, onContainerd);
      const setup = ["agent", "setup", "docker", "--mirror", agent.mirror, ...docker.config];
      try {
        await sampan(setup, docker.environment);
        // The classic store uses mirrors only for Docker Hub, so the image name must address the
        // agent.
        const mirrored = `${agent.mirror}/${image.replace(":", "_")}`;
        const name = onContainerd ? image : mirrored;
        await pullThrough(agent, docker.environment, name);
      } finally {
        await sampan([...setup, "--undo"], docker.environment);
        await docker.stop();
      }
    },
  }));
}

async function pullThrough(
  agent: AgentNode,
  environment: Readonly<Record<string, string>>,
  image: string,
): Promise<void> {
  const before = await answersOf(agent);
  await run("docker", ["pull", "--quiet", image], { environment });
  if ((await answersOf(agent)) === before) throw new Error("the pull bypassed the agent");
  const format = ["-f", "{{.Architecture}}"];
  const found = await run("docker", ["image", "inspect", ...format, image], { environment });
  expectEqual(found.trim(), "amd64", "architecture of what was pulled");
}

interface Docker {
  readonly environment: Readonly<Record<string, string>>;
  /** The arguments that give `setup` the daemon's configuration file. */
  readonly config: readonly string[];
  stop(): Promise<void>;
}

async function startDocker(bench: Bench, onContainerd: boolean): Promise<Docker> {
  const folder = join(bench.folder, `docker-${onContainerd}`);
  await mkdir(folder);
  const at = (name: string) => join(folder, name);
  const containerd = await startContainerd({ ...bench, folder }, false);
  const socket = `unix://${at("docker.sock")}`;
  const paths = ["--data-root", at("images"), "--exec-root", at("exec"), "--pidfile", at("pid")];
  const network = [
    "--bridge=none",
    "--iptables=false",
    "--ip6tables=false",
    "--userland-proxy=false",
  ];
  const store = `containerd-snapshotter=${onContainerd}`;
  const daemon = startDaemon(
    "dockerd",
    [
      ...["-H", socket, "--containerd", containerd.socket],
      ...paths,
      ...network,
      "--feature",
      store,
    ],
    { logFile: at("dockerd.log") },
  );
  const environment = { DOCKER_HOST: socket, DOCKER_CONFIG: folder };
  await daemon.ready(async () => (await tryRun("docker", ["version"], { environment })).code === 0);
  return { environment, config: ["--config", at("daemon.json")], stop: () => daemon.stop() };
}
