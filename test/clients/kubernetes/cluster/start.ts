// Starts a Kubernetes cluster in new namespaces, and removes it. The cluster has no route to the
// machine's network. All its processes, mounts, interfaces and firewall rules end with its first
// process, so only its directory and its cgroups have to be removed.

import { once } from "node:events";
import { mkdir, mkdtemp, realpath, rm, writeFile } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { launch } from "../../../harness/command.ts";
import { issueCertificate } from "../../registry/authority.ts";
import { kubernetesPrograms } from "../tools.ts";
import { hierarchies, removeCgroup } from "./cgroups.ts";
import type { ClusterFiles } from "./layout.ts";
import { allNodes, bootstrapName, clusterFiles, controlAddress, hostsFile } from "./layout.ts";
import { namespacesOf, ownProcesses, shellWords } from "./namespaces.ts";

export interface RunningCluster {
  readonly files: ClusterFiles;
  stop(): Promise<void>;
}

// The shell stays as pid 1, because it reaps orphans and Node does not.
const setUp = `
set -e
mount --bind hosts /etc/hosts
mount --bind resolv.conf /etc/resolv.conf
mkdir -p /run/netns
mount -t tmpfs tmpfs /run/netns
"$@"
exit
`;

/** Returns the reason why this machine cannot run a cluster, or null if it can. */
export function whyNoCluster(): string | null {
  if (process.getuid?.() !== 0) return "needs root";
  return hierarchies().some(({ options }) => options === "memory") ? null : "needs cgroup v1";
}

/** Resolves when both nodes are ready. Leaves nothing behind if it fails or `signal` is aborted. */
export async function startCluster(signal: AbortSignal): Promise<RunningCluster> {
  const folder = await realpath(await mkdtemp(join(tmpdir(), "sampan-kubernetes-")));
  const files = clusterFiles(folder);
  let stopProcesses = async (): Promise<void> => {};
  const stop = async (): Promise<void> => {
    await stopProcesses();
    for (const node of allNodes) await removeCgroup(`${basename(folder)}-${node.name}`);
    await rm(folder, { recursive: true, force: true });
  };
  try {
    await mkdir(files.certificates);
    await issueCertificate(files.certificates, bootstrapName);
    await writeFile(join(folder, "hosts"), hostsFile);
    await writeFile(join(folder, "resolv.conf"), `nameserver ${controlAddress}\n`);

    const program = fileURLToPath(new URL("serve.js", import.meta.url));
    const clean = cleanEnvironment(files);
    const command = ["sh", "-c", setUp, "sh", ...clean, process.execPath, program, folder];
    // The cluster ends when its standard input closes, and so also if this process is killed.
    const cluster = launch("unshare", ["--net", ...ownProcesses, ...command], {
      directory: folder,
      stdin: "pipe",
      stderr: "inherit",
      detached: true,
    });
    await once(cluster.process, "spawn");
    stopProcesses = async () => {
      cluster.process.stdin?.destroy();
      await cluster.ended;
    };
    const enter = shellWords(["nsenter", ...namespacesOf(cluster.process.pid as number)]);
    // nsenter's --wd opens the directory outside the mount namespace, where getcwd cannot name it.
    const script = `#!/bin/sh\nexec ${enter} env --chdir="$PWD" ${shellWords(clean)} "$@"\n`;
    await writeFile(files.enter, script, { mode: 0o700 });

    const isReady = () => {
      signal.throwIfAborted();
      return cluster.output() !== "";
    };
    // The cluster limits the time of each of its steps, and exits if one fails.
    await cluster.waitFor("the cluster", isReady, { timeoutMs: Number.POSITIVE_INFINITY });
    return { files, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Returns an `env` command that hides the user's proxies, credentials and Kubernetes contexts. */
function cleanEnvironment(files: ClusterFiles): string[] {
  const system = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
  const environment = {
    PATH: [kubernetesPrograms, dirname(process.execPath), ...system].join(":"),
    HOME: files.folder,
    XDG_CACHE_HOME: process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"),
    HELM_CACHE_HOME: join(files.folder, "helm-cache"),
    REGISTRY_AUTH_FILE: join(files.folder, "auth.json"),
    KUBECONFIG: files.kubeconfig,
    SSL_CERT_FILE: files.authority,
    NODE_EXTRA_CA_CERTS: files.authority,
    STARGZ_BIN: process.env["STARGZ_BIN"] ? resolve(process.env["STARGZ_BIN"]) : "",
    SAMPAN_ADVISORY_FEED: "off",
  };
  return ["env", "-i", ...Object.entries(environment).map(([name, value]) => `${name}=${value}`)];
}
