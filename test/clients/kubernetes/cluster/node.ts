// Starts a node: containerd, the kubelet and kube-proxy in their own namespaces, with their own
// /etc, /run, /var/lib and /var/log.

import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { run } from "../../../harness/command.ts";
import { cniPlugins } from "../tools.ts";
import { createCgroup, hierarchies } from "./cgroups.ts";
import type { StartPart } from "./control-plane.ts";
import type { ClusterFiles, NodeLayout } from "./layout.ts";
import { controlAddress, hostsFile, pauseImage, podRange } from "./layout.ts";
import { namespacesOf, ownProcesses, shellWords } from "./namespaces.ts";

/**
 * The kubelet sets these for the whole machine, and no namespace confines them. It finds plain files
 * with the values that it wants in their place.
 */
const kubeletSysctls = {
  "vm/overcommit_memory": 1,
  "vm/panic_on_oom": 0,
  "kernel/panic": 10,
  "kernel/panic_on_oops": 1,
  "kernel/keys/root_maxkeys": 1_000_000,
  "kernel/keys/root_maxbytes": 25_000_000,
};

/** Writes the node's files. `changes` adds or replaces some, such as the script `services`. */
export async function installNode(
  files: ClusterFiles,
  node: NodeLayout,
  changes: Readonly<Record<string, string>> = {},
): Promise<void> {
  const folder = files.node(node.name);
  for (const [path, content] of Object.entries({ ...nodeFiles(files, node), ...changes })) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), content);
  }
}

export async function bootNode(
  files: ClusterFiles,
  node: NodeLayout,
  startPart: StartPart,
): Promise<void> {
  const folder = files.node(node.name);
  const cgroups = await createCgroup(`${basename(files.folder)}-${node.name}`);
  const command = [
    ...["nsenter", `--net=/run/netns/${node.name}`],
    ...["unshare", "--uts", "--ipc", "--cgroup", ...ownProcesses, "sh", "boot"],
  ];
  const script = [
    `cd ${shellWords([folder])}`,
    ...cgroups.map((cgroup) => `echo $$ >${shellWords([join(cgroup, "cgroup.procs")])}`),
    `exec ${shellWords(command)}`,
  ];
  const daemon = startPart(node.name, "sh", ["-ec", script.join("\n")]);
  await writeFile(join(folder, "pid"), String(daemon.process.pid));
}

export async function runOnNode(
  files: ClusterFiles,
  name: string,
  command: readonly string[],
): Promise<string> {
  const pid = Number(await readFile(join(files.node(name), "pid"), "utf8"));
  return await run("nsenter", [...namespacesOf(pid), ...command]);
}

/** The directory `etc` becomes the upper layer of the node's /etc. */
function nodeFiles(files: ClusterFiles, node: NodeLayout): Record<string, string> {
  return {
    boot: bootScript(node),
    services: servicesScript(files, node),
    "etc/hosts": hostsFile,
    // As on a real node, the names of Services do not resolve.
    "etc/resolv.conf": "nameserver 127.0.0.1\n",
    "etc/machine-id": `${randomBytes(16).toString("hex")}\n`,
    "etc/containerd/config.toml": containerdConfig,
    "etc/pod-network/pods.conflist": JSON.stringify(podNetwork(node)),
    "etc/kubelet.json": JSON.stringify(kubeletConfig),
    "etc/kube-proxy.json": JSON.stringify(proxyConfig(files)),
  };
}

function bootScript(node: NodeLayout): string {
  const cgroupMounts = hierarchies().map(
    ({ options, mountPoint }) =>
      `mkdir ${mountPoint}; mount -t cgroup -o ${options} cgroup ${mountPoint}`,
  );
  const sysctlMounts = Object.entries(kubeletSysctls)
    .filter(([name]) => existsSync(`/proc/sys/${name}`))
    .map(([name, value]) => {
      const file = `/run/${basename(name)}`;
      return `echo ${value} >${file}; mount --bind ${file} /proc/sys/${name}`;
    });
  return `set -e
echo ${node.name} >/proc/sys/kernel/hostname
echo 1 >/proc/sys/net/ipv4/ip_forward
mkdir -p work lib log etc/containerd/certs.d
mount -t overlay overlay -o "lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/work" /etc
mount -t tmpfs tmpfs /run
mount --bind lib /var/lib
mount --bind log /var/log
mount -t sysfs sysfs /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
${[...cgroupMounts, ...sysctlMounts].join("\n")}
mount --make-rshared /
. ./services
`;
}

export function kubeletCommand(node: NodeLayout, kubeconfig: string): string {
  return shellWords([
    ...["kubelet", "--config=/etc/kubelet.json", `--kubeconfig=${kubeconfig}`],
    ...[`--node-ip=${node.address}`, `--node-labels=topology.kubernetes.io/zone=${node.zone}`],
  ]);
}

function servicesScript(files: ClusterFiles, node: NodeLayout): string {
  return `containerd >/var/log/containerd.log 2>&1 &
kube-proxy --config=/etc/kube-proxy.json >/var/log/kube-proxy.log 2>&1 &
until [ -S /run/containerd/containerd.sock ]; do sleep 0.1; done
${kubeletCommand(node, files.kubeconfig)}
exit
`;
}

const containerdConfig = `version = 2
[plugins."io.containerd.internal.v1.opt"]
  path = "/var/lib/containerd/opt"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${pauseImage}"
  restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "${cniPlugins}"
  conf_dir = "/etc/pod-network"
[plugins."io.containerd.grpc.v1.cri".registry]
  config_path = "/etc/containerd/certs.d"
`;

const kubeletConfig = {
  apiVersion: "kubelet.config.k8s.io/v1beta1",
  kind: "KubeletConfiguration",
  // Only the cluster's own network reaches the kubelet.
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: "AlwaysAllow" },
  cgroupDriver: "cgroupfs",
  failCgroupV1: false,
  failSwapOn: false,
  oomScoreAdj: 0,
  clusterDNS: [controlAddress],
  clusterDomain: "cluster.local",
  resolvConf: "",
  volumePluginDir: "/var/lib/kubelet/volume-plugins",
  imageGCHighThresholdPercent: 100,
  evictionHard: { "memory.available": "100Mi", "nodefs.available": "1Gi" },
};

function proxyConfig(files: ClusterFiles): object {
  return {
    apiVersion: "kubeproxy.config.k8s.io/v1alpha1",
    kind: "KubeProxyConfiguration",
    clientConnection: { kubeconfig: files.kubeconfig },
    mode: "iptables",
    clusterCIDR: podRange,
    oomScoreAdj: 0,
    // With zeros, kube-proxy leaves the machine's connection tracking table alone.
    conntrack: { maxPerCore: 0, tcpEstablishedTimeout: "0s", tcpCloseWaitTimeout: "0s" },
  };
}

function podNetwork(node: NodeLayout): object {
  const ipam = { type: "host-local", subnet: node.podRange, routes: [{ dst: "0.0.0.0/0" }] };
  return {
    cniVersion: "1.0.0",
    name: "pods",
    plugins: [
      { type: "bridge", bridge: "cni0", isGateway: true, hairpinMode: true, ipam },
      { type: "portmap", capabilities: { portMappings: true } },
    ],
  };
}
