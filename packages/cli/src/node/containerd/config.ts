// Finds the hosts directory that containerd's CRI plugin reads. containerd's configuration is edited
// only for lazy pulls (stargz-containerd.ts), because a mistake in it would stop containerd from starting.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { CommandFailure } from "../../failure.ts";
import type { SetupRequest } from "../container-runtime.ts";
import { argumentsOfRunning, findProgram, flagIn } from "../running-program.ts";
import { type ConfigFile, loadWithImports } from "./imports.ts";
import {
  generatorOf,
  isEmpty,
  isTable,
  parseTable,
  readTomlText,
  type Table,
  tableAt,
} from "./toml.ts";

export const defaultHostsFolder = "/etc/containerd/certs.d";
const dockerHostsFolder = "/etc/docker/certs.d";
const defaultConfig = "/etc/containerd/config.toml";
const defaultRoot = "/var/lib/containerd";
const rancherConfigs = ["k3s", "rke2"].map((program) => {
  return `/var/lib/rancher/${program}/agent/etc/containerd/config.toml`;
});
const dumpTimeoutMs = 10_000;
const latestVersion = 4;

const imagesPlugin = "io.containerd.cri.v1.images";
const criPlugin = "io.containerd.grpc.v1.cri";

export interface HostsLocation {
  /** The directory in which to add the mirror, or null if containerd would not read any. */
  readonly hostsFolder: string | null;
  /** Every directory of `config_path`, in order. */
  readonly folders: readonly string[];
  /** If `hostsFolder` is null, the reason in one line and then the remedy. Otherwise warnings. */
  readonly advice: readonly string[];
}

export interface ContainerdConfig extends HostsLocation {
  readonly file: string;
  /** That file and its imports, in order. */
  readonly files: readonly ConfigFile[];
  /** The version of that file or, if it is empty, the version to give it. */
  readonly version: number;
  /** `k3s` or `rke2`, if that program generates the file. */
  readonly generator: string | null;
  /** The directory of the content store. */
  readonly contentStore: string;
  /** True if containerd deletes a layer from that store once it is unpacked. */
  readonly discardsLayers: boolean;
}

/** Without `config`, reads the file of the running containerd, or else the default file. */
export async function readContainerdConfig(request: SetupRequest): Promise<ContainerdConfig> {
  const { config: given } = request;
  const file = given ?? (await runningConfig(request));
  const text = await readTomlText(file);
  if (text === null && given !== null) {
    throw new CommandFailure(`cannot read the containerd configuration ${file}: no such file`);
  }
  const files = await loadWithImports(file, text ?? "");
  const generator = generatorOf(text ?? "");
  // k3s and RKE2 bring their own containerd, so the one on the PATH says nothing about them.
  const dump = generator === null ? await dumpConfig(request, file) : null;
  const [main = { path: file, settings: {} }] = files;
  const version = isEmpty(main.settings) ? Number(dump?.["version"] ?? 2) : versionOf(main);
  const found = { ...locateHosts(files, dump), ...describeStore(files, dump) };
  return { file, files, version, generator, ...found };
}

function describeStore(
  files: readonly ConfigFile[],
  dump: Table | null,
): Pick<ContainerdConfig, "contentStore" | "discardsLayers"> {
  const roots = [...files.map(({ settings }) => settings["root"]), dump?.["root"]];
  const root = roots.findLast((path) => typeof path === "string" && path !== "");
  const images = mergeImageSettings(files, Math.max(...files.map(versionOf)));
  return {
    contentStore: join(String(root ?? defaultRoot), "io.containerd.content.v1.content"),
    discardsLayers: images["discard_unpacked_layers"] === true,
  };
}

async function runningConfig({ root, isHostOnly }: SetupRequest): Promise<string> {
  const known = [defaultConfig, ...rancherConfigs].map((path) => join(root, path));
  const fallback = known.find(existsSync) ?? join(root, defaultConfig);
  const running = await argumentsOfRunning(root, "containerd", isHostOnly);
  const files = new Set(running.map((words) => flagIn(words, ["--config", "-c"]) ?? fallback));
  const [first = fallback, ...others] = files;
  if (others.length === 0) return first;
  const names = [...files].join(" and ");
  throw new CommandFailure(
    `several containerd processes are running, with ${names}; choose one with --config`,
  );
}

/** Returns the configuration with imports and defaults, or null if containerd cannot dump it. */
async function dumpConfig(request: SetupRequest, file: string): Promise<Table | null> {
  const program = await findProgram("containerd", request);
  if (program === null) return null;
  const words = ["--config", file, "config", "dump"];
  return await promisify(execFile)(program, words, { timeout: dumpTimeoutMs })
    .then(({ stdout }) => parseTable(file, stdout))
    .catch(() => null);
}

/** `files` is the result of `loadWithImports`, and `dump` the output of `containerd config dump`. */
export function locateHosts(files: readonly ConfigFile[], dump: Table | null): HostsLocation {
  const [main = { path: defaultConfig, settings: {} }] = files;
  const version = Math.max(...files.map(versionOf));
  // A containerd that is older than the file is not the one that runs with it.
  const effective = dump !== null && Number(dump["version"]) >= version ? dump : null;
  const images = effective === null ? mergeImageSettings(files, version) : dumpedImages(effective);
  const registry = tableAt(images, "registry");
  const source = files.findLast((file) => !isEmpty(imageSettings(file))) ?? main;
  const { config_path: configPath = "" } = registry;
  if (typeof configPath !== "string") {
    throw new CommandFailure(`config_path in ${source.path} must be a string`);
  }

  // containerd 2.1 introduced both `use_local_image_pull` and pulls by the transfer service.
  const hasTransfer = effective === null ? version >= 3 : "use_local_image_pull" in images;
  const isLocalPull = !hasTransfer || forcesLocalPull(images);
  const folders = configPath.split(":").filter((folder) => folder !== "");
  const [first = defaultHostsFolder] = folders;
  const refusal = (reason: string, notes: readonly string[]): HostsLocation => {
    const isNew = isEmpty(source.settings);
    const target = isNew ? Number(effective?.["version"] ?? 2) : versionOf(source);
    const advice = [
      `containerd does not read mirror files: ${reason}.`,
      "Set this in that file (only the last line if the table already exists):",
      "",
      ...(isNew ? [`version = ${target}`, ""] : []),
      `[${registrySection(target)}]`,
      `  config_path = ${JSON.stringify(first)}`,
      "",
      ...notes,
      `Any files that are already in ${first} then take effect, so review them first.`,
      "Then restart containerd (systemctl restart containerd; containers keep running) and " +
        "run this again.",
    ];
    return { hostsFolder: null, folders, advice };
  };

  if (folders.length === 0) {
    const readsDocker = hasTransfer && isLocalPull && isEmpty(tableAt(registry, "mirrors"));
    return refusal(`config_path is not set in ${source.path}`, [
      ...conflictNotes(registry),
      ...(readsDocker ? [dockerFolderNote] : []),
    ]);
  }
  const [conflict] = conflictsOf(registry);
  if (conflict !== undefined) {
    const reason = `${source.path} sets both config_path and ${conflict}`;
    return refusal(reason, conflictNotes(registry));
  }
  if (!configPath.includes(":")) return { hostsFolder: first, folders, advice: [] };
  if (!isLocalPull) {
    return refusal(`config_path in ${source.path} is a list, which 2.1 and later do not split`, [
      `To keep the list, set use_local_image_pull = true in [plugins.'${imagesPlugin}'] instead.`,
    ]);
  }
  const mayBeRecent = effective === null && !forcesLocalPull(images);
  return { hostsFolder: first, folders, advice: mayBeRecent ? [listWarning] : [] };
}

const dockerFolderNote =
  `Without config_path, containerd 2.2 and later also read ${dockerHostsFolder}: copy its ` +
  `directories to ${defaultHostsFolder}.`;
const listWarning =
  "Warning: config_path is a list, and the version of containerd is unknown. containerd 2.1 and " +
  "later bypass the agent unless it is a single directory.";

function versionOf({ path, settings: { version = 1 } }: ConfigFile): number {
  if (typeof version === "number" && version >= 0 && version <= latestVersion) return version;
  throw new CommandFailure(
    `unsupported version in ${path}: expected a number from 1 to ${latestVersion}`,
  );
}

function registrySection(version: number): string {
  if (version >= 3) return `plugins.'${imagesPlugin}'.registry`;
  return version === 2 ? `plugins."${criPlugin}".registry` : "plugins.cri.registry";
}

/** Returns one file's image settings. containerd ignores the tables of other versions. */
function imageSettings(file: ConfigFile): Table {
  return flattened(tableAt(file.settings, "plugins", imagePluginOf(versionOf(file))));
}

export function imagePluginOf(version: number): string {
  return version >= 3 ? imagesPlugin : version === 2 ? criPlugin : "cri";
}

function dumpedImages(dump: Table): Table {
  const plugin = Number(dump["version"]) >= 3 ? imagesPlugin : criPlugin;
  return flattened(tableAt(dump, "plugins", plugin));
}

/** Before version 3, the snapshot options are in a `containerd` subtable. */
function flattened(plugin: Table): Table {
  return { ...tableAt(plugin, "containerd"), ...plugin };
}

/** containerd 2 merges an imported plugin table key by key, but 1.x replaces the whole table. */
function mergeImageSettings(files: readonly ConfigFile[], version: number): Table {
  const tables = files.map(imageSettings).filter((table) => !isEmpty(table));
  return version >= 3 ? tables.reduce(mergeTables, {}) : (tables.at(-1) ?? {});
}

function mergeTables(base: Table, overlay: Table): Table {
  const entries = Object.entries(overlay).map(([key, value]) => {
    return [key, isTable(value) ? mergeTables(tableAt(base, key), value) : value];
  });
  return { ...base, ...Object.fromEntries(entries) };
}

/** Follows `CheckLocalImagePullConfigs`: these settings turn off the transfer service. */
function forcesLocalPull(images: Table): boolean {
  return (
    images["use_local_image_pull"] === true ||
    images["disable_snapshot_annotations"] === false ||
    images["discard_unpacked_layers"] === true ||
    images["image_pull_with_sync_fs"] === true ||
    (images["max_concurrent_downloads"] ?? 3) !== 3 ||
    ["mirrors", "configs", "auths"].some((key) => !isEmpty(tableAt(images, "registry", key)))
  );
}

/** Returns the settings with which the CRI plugin fails to start if `config_path` is also set. */
function conflictsOf(registry: Table): string[] {
  const withTls = Object.entries(tableAt(registry, "configs")).filter(([, config]) => {
    return isTable(tableAt(config)["tls"]);
  });
  return [
    ...(isEmpty(tableAt(registry, "mirrors")) ? [] : ["registry.mirrors"]),
    ...withTls.map(([host]) => `registry.configs."${host}".tls`),
  ];
}

function conflictNotes(registry: Table): string[] {
  const conflicts = conflictsOf(registry);
  if (conflicts.length === 0) return [];
  return [
    "containerd rejects these tables together with config_path. Move their settings to a",
    "hosts.toml file for each registry, then remove them:",
    ...conflicts.map((table) => `  ${table}`),
    "Keep any auth tables: they work with config_path, and hosts.toml cannot hold a login.",
  ];
}
