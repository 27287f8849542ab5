// The headings under which a server's help lists its settings, the most common first.

import type { SettingName, SettingsTable } from "@sampan/server/config";
import type { agentSettings } from "@sampan/server/config/agent";
import type { kvSettings } from "@sampan/server/config/kv";

type Name = SettingName | keyof typeof agentSettings | keyof typeof kvSettings;

export const commonHeading = "Common options:";
const otherHeading = "Other options:";

/** A name is in the first group that lists it or has a pattern that matches it. */
const groups: readonly (readonly [heading: string, names: readonly (Name | RegExp)[]])[] = [
  [
    commonHeading,
    ["data", "listen", "externalUrl", "adminPasswordFile", "pd", "replicas", "stores", /^tls/],
  ],
  [
    "Network:",
    [
      /^(admin|insecure|pd|store|status|pdStatus)Listen$/,
      /^(pd|store)Address$/,
      /^connections/,
      "trustedProxies",
      "proxyHops",
      "webhookAllow",
      "stallTimeout",
    ],
  ],
  [
    "Registry:",
    [
      "auth",
      "loginRecheck",
      /^masterKey/,
      "uploadExpiry",
      "gcGrace",
      "trashRetention",
      "sparseIndexes",
      "disconnected",
      "deploymentName",
    ],
  ],
  ["Advisories and running images:", [/^advisory/, /^reporterToken/]],
  ["Regions:", [/^region/, /Locks$/, /[mM]erge/, "storeDownTime", "snapshotRate", "labels"]],
  [
    "Storage:",
    [/^store/, /^blob/, "memoryLimit", "cacheSize", "reserveSpace", "apiVersion", "gcLifeTime"],
  ],
  ["Cache of blobs from S3 or Azure:", [/^s3Cache/]],
  ["Blobs in S3:", [/^s3/]],
  ["Blobs in Azure:", [/^azure/]],
  ["Backups:", [/^backup(?!Azure)/]],
  ["Backups in Azure:", [/^backupAzure/]],
  [
    "P2P:",
    [
      /^(supernode|pieces|preheat|controlToken)/,
      /^(upload|download)Limit$/,
      "joinTokenFile",
      "clusterKeys",
      "zone",
      "cache",
      "diskReserve",
      "contentStore",
      "peerCompression",
      "runtimeSocket",
    ],
  ],
  [
    "Registries that P2P pulls from:",
    [
      "sources",
      "privateSources",
      "defaultRegistry",
      "upstreams",
      "originLimit",
      /^offline/,
      "plainHttp",
      "certsDir",
      "registryNames",
    ],
  ],
  ["HTTP proxy:", [/^proxy/]],
  [
    "Process and logs:",
    ["workers", "drainTimeout", "handover", /^log/, "accessLog", "harborMetrics"],
  ],
];

type Entry = [name: string, setting: SettingsTable[string]];

/** Splits a settings table into the groups of the help, in their order. */
export function groupSettings(table: SettingsTable): ReadonlyMap<string, readonly Entry[]> {
  const headings = [...groups.map(([heading]) => heading), otherHeading];
  const grouped = new Map(headings.map((heading): [string, Entry[]] => [heading, []]));
  for (const entry of Object.entries(table)) grouped.get(headingOf(entry[0]))?.push(entry);
  return grouped;
}

function headingOf(name: string): string {
  const matches = (member: Name | RegExp): boolean =>
    typeof member === "string" ? member === name : member.test(name);
  return groups.find(([, members]) => members.some(matches))?.[0] ?? otherHeading;
}
