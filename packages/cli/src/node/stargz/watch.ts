// `sampan agent watch-layers` and its systemd service. It is no part of the agent, which has no right to use
// the runtime's sockets, and which as a pod starts only after the snapshotter.

import { once } from "node:events";
import { rm } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { dirname, join, resolve } from "node:path";
import { errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Kubelet, LazyNode, MountedLayers, ReportDeps } from "@sampan/server/lazy-layers";
import type { Command } from "commander";
import { CommandFailure } from "../../failure.ts";
import type { Terminal } from "../../terminal.ts";
import type { FilePlan } from "../config-files/managed-file.ts";
import type { SetupRequest } from "../container-runtime.ts";
import { containerdSocket } from "../containerd/socket.ts";
import { argumentsOfRunning, flagIn } from "../running-program.ts";
import { agentOf, loginSocketOf } from "./config.ts";
import { superviseManager } from "./fuse-manager.ts";
import {
  checkSnapshotter,
  findSnapshotter,
  formatUnitCommand,
  probeSocket,
  readSnapshotterSettings,
  type Snapshotter,
  unitsFolder,
} from "./host.ts";

export const watcherUnit = "sampan-watch-layers.service";
/** Each check pauses the snapshotter's background fetching for 5 s. */
const intervalMs = 30_000;
/** Listing the layers pauses nothing. */
const listIntervalMs = 2_000;
const providerConfigFlag = "--image-credential-provider-config";
const providerProgramsFlag = "--image-credential-provider-bin-dir";

interface WatchOptions {
  readonly config?: string;
  readonly snapshotterConfig?: string;
  readonly kubeconfig?: string;
  readonly imageCredentialProviderConfig?: string;
  readonly imageCredentialProviderBinDir?: string;
}

export function addWatchLayers(agent: Command, terminal: Terminal): void {
  agent
    .command("watch-layers")
    .summary("keep the layers of lazily pulled images usable")
    .description(
      "Check the layers of stargz-snapshotter every 30 s, so that the registry keeps them, and repair " +
        "them after a reboot, a deletion or the rotation of a pull secret. It needs root. " +
        "`agent setup stargz` installs it as a systemd service.",
    )
    .option("--config <FILE>", "containerd's configuration file, if it is not the default")
    .option(
      "--snapshotter-config <FILE>",
      "the snapshotter's configuration file, if several are running",
    )
    .option(
      "--kubeconfig <FILE>",
      "for reading the pull secrets of this node's pods; default: the kubelet's",
    )
    .option(
      `${providerConfigFlag} <FILE>`,
      "for renewing short-lived logins; default: the kubelet's",
    )
    .option(
      `${providerProgramsFlag} <DIR>`,
      "the programs of those providers; default: the kubelet's",
    )
    .addHelpText("after", "\nExamples:\n  sudo sampan agent watch-layers")
    .action((options: WatchOptions) => watch(terminal, options));
}

async function watch(terminal: Terminal, options: WatchOptions): Promise<void> {
  const { environment, root = "/" } = terminal;
  const { config = null, snapshotterConfig } = options;
  const request = {
    config,
    snapshotterConfig,
    environment,
    root,
    mirror: "",
    registries: [],
    user: false,
    isHostOnly: true,
  };
  const snapshotter = await findSnapshotter(request);
  const problem = await checkSnapshotter(request, snapshotter);
  if (problem !== null) throw new CommandFailure(problem);
  const { createNodeEnv } = await import("@sampan/env/node");
  const stream = { write: terminal.err };
  const env = createNodeEnv({
    service: "watch-layers",
    log: { level: "info", format: "pretty", stream },
  });
  const {
    createAskAgent,
    createDirectLayers,
    createLayerRepair,
    createUseReports,
    findPodLogins,
    layerFiles,
    mountMissingLayers,
  } = await import("@sampan/server/lazy-layers");
  const repairLayers = createLayerRepair();
  const reportUse = createUseReports(env);
  const loginsOf: ReportDeps["loginsOf"] = async (pod, repository) =>
    findPodLogins(env, await findKubelet(root, options), pod, repository);
  const signal = terminal.stopSignal();
  const fetchDirectLayers = createDirectLayers(env, signal);
  const connect = async () => {
    const settings = await readSnapshotterSettings(snapshotter);
    const askAgent = createAskAgent(env, (registry) => agentOf(settings, registry));
    const node = await connectLazyNode(request, snapshotter);
    return { log: env.log, files: layerFiles, node, loginsOf, askAgent, settings };
  };
  let deps: Awaited<ReturnType<typeof connect>> | null = null;
  const check = async (): Promise<void> => {
    try {
      deps = await connect();
      // A snapshotter that responds has finished its own mounts.
      const snapshots = await deps.node.snapshots();
      const socket = await superviseManager(request, snapshotter, deps.settings);
      if (socket !== null)
        await mountMissingLayers(env.log, { socket, root: snapshotter.root }, snapshots);
      await repairLayers(deps);
      await reportUse(deps);
    } catch (error) {
      if (!(error instanceof IoError || error instanceof CommandFailure)) throw error;
      env.log.warn("cannot check the lazy layers", { reason: error.message });
    }
  };
  const startFetches = async (): Promise<void> => {
    if (deps === null) return;
    void fetchDirectLayers(deps).catch((error: unknown) => {
      // `check` reports a snapshotter that does not respond.
      if (!(error instanceof IoError)) throw error;
    });
  };
  const presence = await announce(snapshotter);
  env.log.info("watching lazy layers", { snapshotter: snapshotter.socket });
  try {
    await Promise.all([
      runPeriodically(env.clock, { intervalMs, run: check }, signal),
      runPeriodically(env.clock, { intervalMs: listIntervalMs, run: startFetches }, signal),
    ]);
  } finally {
    presence.close();
  }
}

/** Its flags name programs that this service runs as root. */
export async function findKubelet(root: string, options: WatchOptions): Promise<Kubelet> {
  const [words = []] = await argumentsOfRunning(root, "kubelet", true);
  const kubeconfig = options.kubeconfig ?? flagIn(words, ["--kubeconfig"]);
  if (kubeconfig === null)
    throw new IoError("not-found", "no kubelet is running on the host; give --kubeconfig");
  const config = options.imageCredentialProviderConfig ?? flagIn(words, [providerConfigFlag]);
  const programs = options.imageCredentialProviderBinDir ?? flagIn(words, [providerProgramsFlag]);
  const folders = [flagIn(words, ["--root-dir"]) ?? "var/lib/kubelet", "root/.docker", ".docker"];
  const dockerConfigs = folders.map((folder) => join(root, folder, "config.json"));
  return { kubeconfig, dockerConfigs, providers: config && programs ? { config, programs } : null };
}

export async function connectLazyNode(
  request: SetupRequest,
  snapshotter: Snapshotter,
): Promise<LazyNode & MountedLayers> {
  const { createLazyNode } = await import("@sampan/server/lazy-layers");
  return createLazyNode({
    containerd: await containerdSocket(request),
    snapshotter: snapshotter.socket,
    logins: loginSocketOf(await readSnapshotterSettings(snapshotter), snapshotter.socket),
  });
}

/** The watcher listens here only to show that it is running. */
const presenceSocket = ({ socket }: Snapshotter): string => join(dirname(socket), "sampan.sock");

async function announce(snapshotter: Snapshotter): Promise<Server> {
  if (await isWatched(snapshotter))
    throw new CommandFailure(`another process is watching ${snapshotter.socket}`);
  const path = presenceSocket(snapshotter);
  const server = createServer((connection) => connection.destroy());
  try {
    await rm(path, { force: true });
    await once(server.listen(path), "listening");
  } catch (error) {
    throw new CommandFailure(`cannot listen at ${path}: ${errorMessage(error)}`);
  }
  return server;
}

export async function isWatched(snapshotter: Snapshotter): Promise<boolean> {
  return (await probeSocket(presenceSocket(snapshotter))) === "listening";
}

export const watcherPath = ({ root }: SetupRequest): string => join(root, unitsFolder, watcherUnit);

/** The snapshotter's drop-in starts this service. */
export function planWatcher(request: SetupRequest, { config, unit }: Snapshotter): FilePlan {
  const words = [
    ...[
      process.execPath,
      process.argv[1] ?? "",
      "agent",
      "watch-layers",
      "--snapshotter-config",
      config,
    ],
    ...(request.config === null ? [] : ["--config", resolve(request.config)]),
  ];
  const text = `# Added by "sampan agent setup stargz".
[Unit]
Description=Keeps the layers of lazily pulled images usable
After=${unit} containerd.service

[Service]
ExecStart=${formatUnitCommand(words)}
Restart=always
RestartSec=5
`;
  // Managed files have one character for each byte.
  return { path: watcherPath(request), compose: () => Buffer.from(text).toString("latin1") };
}
