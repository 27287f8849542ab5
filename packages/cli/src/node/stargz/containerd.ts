// Connects containerd to stargz-snapshotter: the proxy plugin, and the snapshotter of its CRI plugin.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { CommandFailure } from "../../failure.ts";
import type { FilePlan } from "../config-files/managed-file.ts";
import { TomlEditor, valueAt } from "../config-files/toml-edit.ts";
import type { SetupRequest } from "../container-runtime.ts";
import { type ContainerdConfig, imagePluginOf } from "../containerd/config.ts";
import type { ConfigFile } from "../containerd/imports.ts";
import { containerdSocket } from "../containerd/socket.ts";
import { isEmpty, tableAt } from "../containerd/toml.ts";
import { findProgram } from "../running-program.ts";
import type { Snapshotter } from "./host.ts";

export const pluginName = "stargz";
export const defaultSnapshotter = "overlayfs";
const proxyTable = ["proxy_plugins", pluginName];
const ctrTimeoutMs = 60_000;

/** The table of the snapshot options in a file. A file without a version has that of the main one. */
function tableOf({ settings }: ConfigFile, config: ContainerdConfig): string[] {
  const version = Number(settings["version"] ?? config.version);
  return ["plugins", imagePluginOf(version), ...(version >= 3 ? [] : ["containerd"])];
}

function filesWithCri(config: ContainerdConfig): ConfigFile[] {
  return config.files.filter((file) => {
    return !isEmpty(tableAt(file.settings, ...tableOf(file, config).slice(0, 2)));
  });
}

/** Returns the snapshotter of new pods, and whether it learns the names of their images. */
export function criSnapshotter(config: ContainerdConfig): { name: string; isLazy: boolean } {
  // containerd 2 merges an imported plugin table key by key, but 1.x replaces the whole table.
  const tables = filesWithCri(config)
    .slice(config.version >= 3 ? 0 : -1)
    .map((file) => tableAt(file.settings, ...tableOf(file, config)));
  const last = (key: string) => tables.findLast((table) => key in table)?.[key];
  const name = String(last("snapshotter") || defaultSnapshotter);
  return { name, isLazy: name === pluginName && last("disable_snapshot_annotations") === false };
}

/** Returns the address of the proxy plugin, or null if there is none. */
export function proxyAddress({ files }: ContainerdConfig): string | null {
  const addresses = files.map(({ settings }) => valueAt(settings, [...proxyTable, "address"]));
  return addresses.findLast((address) => typeof address === "string") ?? null;
}

/** Edits the last file that configures CRI, as it overrides the others. */
export function planContainerd(config: ContainerdConfig, snapshotter: Snapshotter): FilePlan {
  const { name } = criSnapshotter(config);
  if (name !== pluginName && name !== defaultSnapshotter) {
    throw new CommandFailure(
      `containerd uses the snapshotter ${name}, and setup replaces only ${defaultSnapshotter}`,
    );
  }
  const address = proxyAddress(config);
  if (address !== null && address !== snapshotter.socket) {
    throw new CommandFailure(
      `containerd expects the snapshotter at ${address}, but it listens at ${snapshotter.socket}`,
    );
  }
  const target = filesWithCri(config).at(-1) ?? config.files[0];
  const path = target?.path ?? config.file;
  const compose = (original: string | null): string => {
    const file = new TomlEditor(path, original ?? "");
    if (isEmpty(file.settings)) file.set(["version"], config.version);
    const table = tableOf({ path, settings: file.settings }, config);
    file.set([...table, "snapshotter"], pluginName);
    file.set([...table, "disable_snapshot_annotations"], false);
    file.set([...proxyTable, "type"], "snapshot");
    file.set([...proxyTable, "address"], snapshotter.socket);
    // The kubelet measures the disk of this directory.
    file.setDefault([...proxyTable, "exports", "root"], snapshotter.root);
    return file.text;
  };
  return { path, compose, hasOtherEditors: true };
}

/**
 * Returns the kubelet's images from which that snapshotter could not start a pod, because it has not
 * unpacked them and their layers are missing. Returns null if containerd cannot be asked.
 */
export async function findUnusableImages(
  request: SetupRequest,
  snapshotter: string,
): Promise<string[] | null> {
  const rows = await listWithCtr(request, ["images", "check", "--snapshotter", snapshotter]);
  const unusable = rows?.filter((row) => row.includes("incomplete") && row.at(-1) !== "true");
  // An image is also listed under its ID and its digest.
  const byDigest = new Map<string, string>();
  for (const [name = "", , digest = ""] of unusable ?? []) {
    if (!byDigest.has(digest) || !name.includes("sha256:")) byDigest.set(digest, name);
  }
  return rows === null ? null : [...byDigest.values()];
}

/** Returns whether the running containerd has the proxy plugin, or null if it cannot be asked. */
export async function hasLoadedPlugin(request: SetupRequest): Promise<boolean | null> {
  const rows = await listWithCtr(request, ["plugins", "list"]);
  return rows?.some(([, id]) => id === pluginName) ?? null;
}

/** Returns the words of each line. ctr prints its table also if it fails for some rows. */
async function listWithCtr(
  request: SetupRequest,
  words: readonly string[],
): Promise<string[][] | null> {
  const program = await findProgram("ctr", request);
  const socket = await containerdSocket(request);
  if (program === null || !existsSync(socket)) return null;
  const args = ["--address", socket, "--namespace", "k8s.io", ...words];
  const options = { timeout: ctrTimeoutMs, maxBuffer: 64 * 1024 * 1024 };
  return await new Promise((resolve) => {
    execFile(program, args, options, (error, stdout) => {
      const rows = stdout.split("\n").map((line) => line.trim().split(/\s+/));
      resolve(error !== null && (stdout === "" || error.killed) ? null : rows);
    });
  });
}
