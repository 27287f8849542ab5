// A node for lazy pulls, with containerd 2, stargz-snapshotter and an agent. A shell script stands in for
// systemd. The kubelet has only a node's permissions.

import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { type Daemon, run, startDaemon } from "../../../harness/command.ts";
import { programFolder } from "../../built-programs.ts";
import { stargzProgram } from "../../lazy/stargz-node.ts";
import { sampanProgram } from "../../registry/registry-under-test.ts";
import { end, startSupernode } from "../../swarm/cluster.ts";
import type { Cluster, LazyNode, LazyService } from "../scenario.ts";
import { cniPlugins, containerd2Needs } from "../tools.ts";
import { waitFor } from "../wait.ts";
import { issueServerCertificate } from "./certificates.ts";
import {
  apiUrl,
  bootstrapName,
  type ClusterFiles,
  controlAddress,
  lazyNode,
  pauseImage,
} from "./layout.ts";
import { shellWords } from "./namespaces.ts";
import { bootNode, installNode, kubeletCommand, runOnNode } from "./node.ts";

const { name } = lazyNode;
const snapshotterSocket = "/run/containerd-stargz-grpc/containerd-stargz-grpc.sock";
const supernodeAddress = `${controlAddress}:18002`;
/** The error of a command that fails then has all that it printed. */
const withOneOutput = ["sh", "-c", 'exec "$@" 2>&1', "sh"];

export async function startLazyNode(
  files: ClusterFiles,
  folder: string,
  atEnd: Cluster["atEnd"],
): Promise<LazyNode> {
  const supernode = await startSupernode(join(folder, "supernode"), {
    SAMPAN_SUPERNODE_LISTEN: supernodeAddress,
    SAMPAN_PRIVATE_SOURCES: bootstrapName,
  });
  atEnd(() => end(supernode.daemon));
  await rm(files.node(name), { recursive: true, force: true });
  await installNode(files, lazyNode, {
    services: servicesScript(supernode.invitation.token),
    "etc/kubelet.conf": await kubeconfig(files),
    "etc/providers.yaml": providersConfig(bootstrapName),
    "etc/containerd/config.toml": containerdConfig,
    // Every first read of a file needs the network, and every check of a layer asks for it.
    "etc/containerd-stargz-grpc/config.toml":
      "no_background_fetch = true\n[blob]\nvalid_interval = 1\n",
  });
  const onNode = (...command: string[]) => runOnNode(files, name, command);
  // The node runs while this file exists.
  const power = join(files.node(name), "power");
  let machine: Daemon | undefined;
  const boot = async (): Promise<void> => {
    await bootNode(files, lazyNode, (_, command, args) => {
      machine = startDaemon(command, args, { logFile: files.log(name) });
      return machine;
    });
    // A command that entered the namespaces too early would become their first process.
    await waitFor("the node to boot", () => existsSync(power));
  };
  const restart = async (...services: LazyService[]): Promise<void> => {
    const pids = `$(cat ${services.map((each) => `/run/${each}.pid`).join(" ")})`;
    const wait = "for pid; do while [ -e /proc/$pid ]; do sleep 0.1; done; done";
    await onNode("sh", "-ec", `set -- ${pids}; kill "$@"; ${wait}`);
  };
  atEnd(async () => {
    await machine?.kill();
    await run("kubectl", ["delete", "node", name, "--ignore-not-found"]);
  });
  await boot();
  return {
    ...lazyNode,
    run: onNode,
    restart,
    sampan: (...args) =>
      onNode(
        "env",
        `PATH=${searchPath()}`,
        ...withOneOutput,
        process.execPath,
        sampanProgram(),
        ...args,
      ),
    enable: async (...services) =>
      void (await onNode("touch", ...services.map((each) => `/etc/${each}.on`))),
    async disable(service) {
      await onNode("rm", `/etc/${service}.on`);
      await restart(service);
    },
    log: (service) => readFile(join(files.node(name), "log", `${service}.log`), "utf8"),
    async reboot() {
      await rm(power);
      await waitFor("the node to stop", () => machine?.isRunning() === false);
      await boot();
    },
    async restartSwarm() {
      await supernode.restart();
      await restart("agent");
    },
  };
}

function searchPath(): string {
  return [...containerd2Needs.map(programFolder), process.env["PATH"]].join(":");
}

/** Everything waits for the snapshotter, including the agent, as it does when it is a pod. */
function servicesScript(token: string): string {
  const sampan = shellWords([process.execPath, sampanProgram()]);
  return `export PATH=${shellWords([searchPath()])} SAMPAN_DATA=/var/lib/sampan
supervise() {
  name=$1; shift
  while sleep 1; do
    [ -e /etc/$name.on ] || continue
    "$@" >>/var/log/$name.log 2>&1 &
    echo $! >/run/$name.pid
    wait $! || true
  done &
}
agent() {
  [ ! -d $SAMPAN_DATA ] || exec ${sampan} serve agent
  exec ${sampan} agent join ${supernodeAddress} --token ${shellWords([token])}
}
touch power
supervise stargz ${shellWords([stargzProgram("containerd-stargz-grpc")])}
until [ -S ${snapshotterSocket} ]; do sleep 0.1; done
supervise containerd containerd
supervise kubelet ${kubeletCommand(lazyNode, "/etc/kubelet.conf")} \\
  --image-credential-provider-config=/etc/providers.yaml --image-credential-provider-bin-dir=/bin \\
  --image-service-endpoint=unix://${snapshotterSocket}
supervise agent agent
supervise watch-layers ${sampan} agent watch-layers
while [ -e power ]; do sleep 1; done
`;
}

async function kubeconfig(files: ClusterFiles): Promise<string> {
  const subject = `/O=system:nodes/CN=system:node:${name}`;
  const { certificate, key } = await issueServerCertificate(files, [name], subject);
  return `apiVersion: v1
kind: Config
current-context: node
clusters:
- {name: test, cluster: {server: "${apiUrl}", certificate-authority: "${files.authority}"}}
users:
- {name: node, user: {client-certificate: "${certificate}", client-key: "${key}"}}
contexts:
- {name: node, context: {cluster: test, user: node}}
`;
}

/** The provider prints the logins that a scenario has written to the file, if any. */
const providersConfig = (registry: string): string => `apiVersion: kubelet.config.k8s.io/v1
kind: CredentialProviderConfig
providers:
- name: sh
  apiVersion: credentialprovider.kubelet.k8s.io/v1
  matchImages: ["${registry}"]
  defaultCacheDuration: 0s
  args:
  - -c
  - |
    echo '{"apiVersion": "credentialprovider.kubelet.k8s.io/v1", "kind": "CredentialProviderResponse",'
    echo '"cacheKeyType": "Registry", "auth": {' $(cat /etc/provided-logins) '}}'
`;

const containerdConfig = `version = 3
[plugins."io.containerd.internal.v1.opt"]
  path = "/var/lib/containerd/opt"
[plugins."io.containerd.cri.v1.images".pinned_images]
  sandbox = "${pauseImage}"
[plugins."io.containerd.cri.v1.images".registry]
  config_path = "/etc/containerd/certs.d"
[plugins."io.containerd.cri.v1.runtime"]
  restrict_oom_score_adj = true
[plugins."io.containerd.cri.v1.runtime".cni]
  bin_dirs = ["${cniPlugins}"]
  conf_dir = "/etc/pod-network"
`;
