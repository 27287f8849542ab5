// Configures the agent as Docker's mirror. With the containerd image store (Docker 28 and later;
// the default for new installations since 29), Docker reads hosts.toml for every registry. However,
// it ignores `registry-mirrors` and `insecure-registries` once hosts.toml lists a host. If those are
// in use, or with the classic store, the agent goes into `registry-mirrors`, for Docker Hub only.

import { join } from "node:path";
import { CommandFailure } from "../../failure.ts";
import { parseJsonObject } from "../../input.ts";
import { readConfigFile } from "../config-files/config-file.ts";
import { composeFile } from "../config-files/managed-file.ts";
import type { ContainerRuntime, SetupPlan, SetupRequest } from "../container-runtime.ts";
import { hostsOf, replacesRegistry } from "../containerd/hosts-toml.ts";
import {
  checkHostsFolder,
  defaultFile,
  overrideNotes,
  planHostsFile,
} from "../containerd/setup.ts";
import { parseTable, readTomlText } from "../containerd/toml.ts";
import { argumentsOfRunning, flagIn } from "../running-program.ts";
import { configFiles, configFolder, isAgentUnreachable, queryDaemon } from "./daemon.ts";
import { isMirrorUrl, stringsAt, withHubMirror } from "./daemon-json.ts";

interface DockerHost {
  readonly readsHosts: boolean;
  readonly rootless: boolean;
  readonly hostsFolder: string;
  readonly configFile: string;
  /** Whether daemon.json lists the agent. */
  readonly listsAgent: boolean;
  readonly otherMirrors: readonly string[];
  /** The settings in use that a mirror in hosts.toml would disable. */
  readonly conflicts: readonly string[];
  readonly isAgentUnreachable: boolean;
}

const unreachable =
  "rootless Docker cannot reach this host's loopback address; start the agent with --listen on " +
  "another address, and pass that as --mirror";

export const docker: ContainerRuntime = {
  programs: ["dockerd"],
  async plan(request) {
    const host = await inspect(request);
    const problem = await findDisabledSettings(host);
    if (problem !== null) throw new CommandFailure(problem);
    const { files, notes } = usesHosts(host)
      ? await planHosts(host, request)
      : await planHubMirror(host, request);
    return {
      files,
      notes: host.isAgentUnreachable ? [...notes, "", `Warning: ${unreachable}.`] : notes,
    };
  },
  async managedFiles(request) {
    // If Docker is not running, it may have been set up in either mode.
    const modes = await queryDaemon(request).then(
      ({ rootless }) => [rootless],
      () => [true, false],
    );
    const files: string[] = [];
    for (const rootless of modes) {
      const folder = configFolder(request, rootless);
      files.push(defaultFile(join(folder, "certs.d")), ...(await configFiles(request, rootless)));
      // dockerd may have been given another file since the default one was edited.
      if (request.config === null) files.push(join(folder, "daemon.json"));
    }
    return [...new Set(files)];
  },
  async checkMirror(request) {
    const host = await inspect(request);
    if (host.isAgentUnreachable) return unreachable;
    const problem = await findDisabledSettings(host);
    if (problem !== null) return problem;
    if (usesHosts(host)) return await checkHostsFolder(host.hostsFolder, request);
    return host.listsAgent ? null : `${host.configFile} does not list the agent as a mirror`;
  },
};

function usesHosts({ readsHosts, conflicts }: DockerHost): boolean {
  return readsHosts && conflicts.length === 0;
}

async function inspect(request: SetupRequest): Promise<DockerHost> {
  const daemon = await queryDaemon(request);
  const [configFile = "", ...more] = await configFiles(request, daemon.rootless);
  if (more.length > 0) {
    throw new CommandFailure(
      `several Docker daemons are running; pass --config ${[configFile, ...more].join(" or ")}`,
    );
  }
  // The file may have settings that the daemon has not loaded yet.
  const saved = await readConfigFile(configFile, (bytes) => {
    const config = parseJsonObject(bytes);
    return {
      mirrors: stringsAt(config, "registry-mirrors"),
      insecure: stringsAt(config, "insecure-registries"),
    };
  });
  const { mirrors = [], insecure = [] } = saved ?? {};
  const isAgent = (url: string): boolean => isMirrorUrl(url, request.mirror);
  const otherMirrors = [...mirrors, ...daemon.mirrors].filter((url) => !isAgent(url));
  const conflicts: string[] = [];
  if (otherMirrors.length > 0) conflicts.push("registry-mirrors");
  if (insecure.length + daemon.insecureRegistries.length > 0) conflicts.push("insecure-registries");
  const hostsFolder = join(configFolder(request, daemon.rootless), "certs.d");
  const isAlreadyIgnored = daemon.readsHosts && (await hadOwnHosts(defaultFile(hostsFolder)));
  return {
    readsHosts: daemon.readsHosts,
    rootless: daemon.rootless,
    hostsFolder,
    configFile,
    listsAgent: mirrors.some(isAgent),
    otherMirrors,
    conflicts: isAlreadyIgnored ? [] : conflicts,
    isAgentUnreachable: await isAgentUnreachable(daemon, request),
  };
}

/** Returns true if the hosts.toml lists a host that Sampan did not add. */
async function hadOwnHosts(path: string): Promise<boolean> {
  const original = await composeFile({ path, compose: (text) => text ?? "" });
  return hostsOf(parseTable(path, Buffer.from(original, "latin1").toString())).length > 0;
}

/** Reports a hosts.toml of an earlier run that disables settings of daemon.json. */
async function findDisabledSettings(host: DockerHost): Promise<string | null> {
  if (!host.readsHosts || host.conflicts.length === 0) return null;
  const path = defaultFile(host.hostsFolder);
  if (hostsOf(parseTable(path, (await readTomlText(path)) ?? "")).length === 0) return null;
  return (
    `${path} makes Docker ignore ${host.conflicts.join(" and ")}; ` +
    'run "sampan agent setup docker --undo", then set it up again'
  );
}

async function planHosts(
  { hostsFolder }: DockerHost,
  { mirror }: SetupRequest,
): Promise<SetupPlan> {
  return {
    files: [await planHostsFile(hostsFolder, mirror)],
    notes: [
      "Docker uses the containerd image store, so it now pulls through the agent for every " +
        "registry,",
      "and falls back to the upstream registry if the agent fails.",
      ...(await overrideNotes(hostsFolder, mirror)),
    ],
  };
}

async function planHubMirror(host: DockerHost, { mirror, root }: SetupRequest): Promise<SetupPlan> {
  const file = host.configFile;
  if (host.readsHosts) await refuseReplacedHub(host.hostsFolder);
  const running = await argumentsOfRunning(root, "dockerd");
  if (running.some((words) => flagIn(words, ["--registry-mirror"]) !== null)) {
    throw new CommandFailure(
      "dockerd was started with --registry-mirror and would not start with mirrors in " +
        `${file} too; add --registry-mirror=http://${mirror} to its command line instead`,
    );
  }
  const reload = `systemctl ${host.rootless ? "--user " : ""}reload docker`;
  const alternative = host.readsHosts
    ? [
        `  - Replace ${host.conflicts.join(" and ")} with hosts.toml files in ${host.hostsFolder}`,
        "    and run this again. A mirror for every registry would make Docker ignore them.",
      ]
    : [
        '  - Use the containerd image store (Docker 28+): set "features": {"containerd-snapshotter": true}',
        `    in ${file}, restart Docker and run this again. Existing images must be pulled again.`,
      ];
  return {
    files: [{ path: file, compose: (original) => withHubMirror(file, original, mirror) }],
    notes: [
      `To apply it, run: ${reload}. Docker uses this mirror only for Docker Hub images.`,
      ...(host.otherMirrors.length === 0
        ? []
        : ["The existing mirrors keep their priority; the agent serves what they do not."]),
      "",
      "To pull from other registries through the agent, do one of the following:",
      `  - Prefix the image name: docker pull ${mirror}/registry.example.com/team/app:1`,
      ...alternative,
    ],
  };
}

/** Docker tries `registry-mirrors` before a `server` that replaces Docker Hub. */
async function refuseReplacedHub(hostsFolder: string): Promise<void> {
  for (const path of [join(hostsFolder, "docker.io", "hosts.toml"), defaultFile(hostsFolder)]) {
    const text = await readTomlText(path);
    if (text === null) continue;
    const settings = parseTable(path, text);
    const isHub = /^(https:\/\/)?(registry-1\.)?docker\.io\/?$/.test(String(settings["server"]));
    if (isHub || !replacesRegistry(settings)) return;
    throw new CommandFailure(`the agent would bypass the server that ${path} sets for Docker Hub`);
  }
}
