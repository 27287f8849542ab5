// The registry's sections of the debug page.

import type { Clock } from "@sampan/env";
import type { Upstream } from "@sampan/p2p/source";
import type { Network } from "@sampan/registry";
import type { DebugSection } from "../admin/debug-page.ts";
import type { Health } from "../admin/health.ts";
import type { Config } from "../config/config.ts";
import {
  type Address,
  formatAddress,
  formatBucketLocation,
  formatStoreLocation,
  type SettingName,
  settingNames,
  settings,
} from "../config/config.ts";
import type { Records } from "../storage/records.ts";
import { describeSupernode } from "../supernode/describe-supernode.ts";
import type { RunningSupernode } from "../supernode/running-supernode.ts";

export interface RegistryState {
  readonly supernode: RunningSupernode | null;
  readonly clock: Clock;
  readonly health: Health;
  readonly local: Records;
  readonly role: { readonly config: Config; readonly version: string };
}

export function describeRegistry(state: RegistryState): readonly DebugSection[] {
  return [
    describeProcess(state),
    describeStore(state.local),
    ...(state.supernode === null ? [] : describeSupernode(state.supernode)),
    describeConfig(state.role.config),
  ];
}

export function describeProcess({
  clock,
  health,
  role,
}: Pick<RegistryState, "clock" | "health"> & {
  readonly role: { readonly version: string };
}): DebugSection {
  const memory = process.memoryUsage();
  const uptimeS = Math.round(process.uptime());
  const started = new Date(clock.now() - uptimeS * 1000).toISOString();
  return {
    title: "Process",
    rows: [
      ["phase", health.phase()],
      ["version", `${role.version} on Node ${process.versions.node}`],
      ["pid", String(process.pid)],
      ["started", `${started} (${uptimeS} s ago)`],
      ["resident memory", inMiB(memory.rss)],
      ["JavaScript heap", `${inMiB(memory.heapUsed)} of ${inMiB(memory.heapTotal)}`],
      ["buffers outside the heap", inMiB(memory.arrayBuffers)],
    ],
  };
}

function describeStore(records: Records): DebugSection {
  const { directory } = records;
  return { title: "Store", rows: [["data directory", directory.path], ...records.describe()] };
}

export function describeConfig(config: Config): DebugSection {
  const rows = settingNames.map((name) => [name, describeSetting(config, name)] as const);
  return { title: "Configuration", rows };
}

function describeSetting(config: Config, name: SettingName): string {
  const value = config[name];
  if (value === null) return nullKeywords[name] ?? "not set";
  switch (settings[name].kind.name) {
    case "secret":
      return "set, not shown";
    case "duration":
      return `${value} ms`;
    case "size":
      return `${value} B`;
    default:
      if (typeof value !== "object") return String(value);
      if ("bucket" in value) return formatBucketLocation(value);
      if ("endpoints" in value || "withoutPassword" in value) return formatStoreLocation(value);
      if ("directory" in value) return value.directory;
      if ("share" in value)
        return value.share < 1 ? `${+(value.share * 100).toFixed(2)}%` : `${value.bytes} B`;
      return "port" in value
        ? formatAddress(value)
        : [...value].map(formatEntry).join(", ") || "none";
  }
}

/** The keyword that null stands for in each of these settings. */
const nullKeywords: Partial<Record<SettingName, string>> = {
  adminListen: "off",
  azureRedirect: "off",
  blobs: "filesystem",
  s3CacheDisk: "off",
  s3Redirect: "off",
  sources: "any",
  store: "embedded",
  supernodeListen: "off",
};

function formatEntry(entry: Address | Network | Upstream | string): string {
  if (typeof entry === "string") return entry;
  if ("prefix" in entry) {
    return `${entry.registry}=${entry.host}${entry.prefix === "" ? "" : `/${entry.prefix}`}`;
  }
  return "port" in entry ? formatAddress(entry) : `${entry.address}/${entry.bits}`;
}

function inMiB(bytes: number): string {
  return `${(bytes / 1024 / 1024).toFixed(1)} MiB`;
}
