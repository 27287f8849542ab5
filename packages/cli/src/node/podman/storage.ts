// Enables podman's partial pulls in storage.conf (containers-storage.conf(5)). podman 5 reads only one
// such file, so a new one must repeat the settings that it hides, or podman would lose its images.

import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { CommandFailure } from "../../failure.ts";
import { homeDirectory } from "../../home.ts";
import { readConfigFile } from "../config-files/config-file.ts";
import type { FilePlan } from "../config-files/managed-file.ts";
import { TomlEditor } from "../config-files/toml-edit.ts";
import type { SetupRequest } from "../container-runtime.ts";
import { tableAt } from "../containerd/toml.ts";

const pullOptions = ["storage", "options", "pull_options"];
const partialPulls = [...pullOptions, "enable_partial_images"];
const driverKey = ["storage", "driver"];
const rootStorage = "/var/lib/containers/storage";

export interface StorageRequest extends Pick<SetupRequest, "environment" | "root"> {
  readonly isRootless: boolean;
}

function systemFiles({ root }: StorageRequest): [string, string] {
  return [
    join(root, "etc/containers/storage.conf"),
    join(root, "usr/share/containers/storage.conf"),
  ];
}

/** Returns the file that overrides all others for this user. It need not exist. */
export function storageFile(request: StorageRequest): string {
  const { environment, isRootless } = request;
  const { CONTAINERS_STORAGE_CONF: named, XDG_CONFIG_HOME: xdg } = environment;
  if (named) return named;
  const own = join(xdg || join(homeDirectory(environment), ".config"), "containers/storage.conf");
  // Root reads a file of its own only through that variable.
  return isRootless || (xdg && existsSync(own)) ? own : systemFiles(request)[0];
}

export async function planPartialPulls(request: StorageRequest): Promise<FilePlan> {
  const path = storageFile(request);
  const inherited = await inheritedSettings(request);
  const driver = await driverOf(request, (await readStorage(path)) ?? inherited);
  if (!isOverlay(driver)) throw new CommandFailure(needsOverlay(driver));
  const compose = (original: string | null): string => {
    const file = new TomlEditor(path, original ?? inherited.text);
    if (original === null) file.setDefault(driverKey, driver);
    if (!isOn(file)) file.set(partialPulls, "true");
    return file.text;
  };
  return { path, compose, hasOtherEditors: true };
}

/** Returns null if partial pulls are on, otherwise the reason. */
export async function checkPartialPulls(request: StorageRequest): Promise<string | null> {
  const path = storageFile(request);
  const file = (await readStorage(path)) ?? (await inheritedSettings(request));
  const driver = await driverOf(request, file);
  if (!isOverlay(driver)) return needsOverlay(driver);
  return isOn(file) ? null : `${path} does not enable partial pulls`;
}

/** Returns a file with the settings that apply while `storageFile` does not exist. */
async function inheritedSettings(request: StorageRequest): Promise<TomlEditor> {
  const { environment, isRootless } = request;
  const [local, packaged] = systemFiles(request);
  const isNamed = Boolean(environment["CONTAINERS_STORAGE_CONF"]);
  const system = isNamed
    ? null
    : (isRootless && (await readStorage(local))) || (await readStorage(packaged));
  const file = (isRootless ? null : system) ?? new TomlEditor(storageFile(request), "");
  if (!isRootless) {
    file.setDefault(["storage", "runroot"], "/run/containers/storage");
    file.setDefault(["storage", "graphroot"], rootStorage);
    return file;
  }
  const keys = [
    ["storage", "rootless_storage_path"],
    ["storage", "options", "ignore_chown_errors"],
    ["storage", "options", "overlay", "ignore_chown_errors"],
    ...Object.keys(tableAt(system?.settings, ...pullOptions)).map((name) => [...pullOptions, name]),
    ...(/^(overlay2?|vfs|btrfs)$/.test(String(system?.get(driverKey))) ? [driverKey] : []),
  ];
  for (const key of keys) {
    const value = system?.get(key);
    if (typeof value === "string") file.set(key, value);
  }
  return file;
}

/** Without a setting, podman keeps the driver that has stored its images. */
async function driverOf(request: StorageRequest, file: TomlEditor): Promise<string> {
  const { environment, isRootless, root } = request;
  const named = environment["STORAGE_DRIVER"] || file.get(driverKey);
  if (named) return String(named);
  const home = homeDirectory(environment);
  const data = environment["XDG_DATA_HOME"] || join(home, ".local/share");
  const given =
    file.get(["storage", "graphroot"]) ||
    (isRootless && file.get(["storage", "rootless_storage_path"]));
  const expanded = String(given || "").replace(/\$\{?(\w+)\}?/g, (_, name: string) => {
    return name === "UID" ? String(process.getuid?.()) : (environment[name] ?? "");
  });
  const own = expanded || (isRootless ? join(data, "containers/storage") : rootStorage);
  const folder = own === rootStorage ? join(root, own) : own;
  const names = await readdir(folder).catch((): string[] => []);
  return names.sort().flatMap((name) => /^(.+)-images$/.exec(name)?.[1] ?? [])[0] ?? "overlay";
}

function readStorage(path: string): Promise<TomlEditor | null> {
  return readConfigFile(path, (bytes) => bytes.toString("latin1")).then((text) => {
    return text === null ? null : new TomlEditor(path, text);
  });
}

/** podman accepts only a string here. */
function isOn(file: TomlEditor): boolean {
  const value = file.get(partialPulls);
  return typeof value === "string" && value.toLowerCase() === "true";
}

function isOverlay(driver: string): boolean {
  return driver === "overlay" || driver === "overlay2";
}

function needsOverlay(driver: string): string {
  return `partial pulls need the storage driver overlay, but podman uses ${driver}`;
}
