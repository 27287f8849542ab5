// Finds settings that a process would ignore. They cause a warning, not an error, because several
// roles may share one configuration file or environment.

import { isDeepStrictEqual } from "node:util";
import { type KvConfig, kvSettings, standaloneRegionBytesMax } from "./kv-settings.ts";
import { type Config, type SettingName, settingNames, settings } from "./settings.ts";
import type { ConfigOf, SettingsTable } from "./table.ts";

const supernodeNames: readonly SettingName[] = [
  "supernodeAddress",
  "supernodes",
  "clusterKeys",
  "peerCompression",
  "supernodeCache",
  "diskReserve",
  "sources",
  "privateSources",
  "upstreams",
  "originLimit",
  "offlineMaxAge",
  "offlineTagMaxAge",
  "offlineLoginMaxAge",
  "plainHttp",
  "certsDir",
  "preheatListen",
];

const tokenNames: readonly SettingName[] = [
  "preheatToken",
  "preheatTokenFile",
  "controlToken",
  "controlTokenFile",
];
const rightNames: readonly SettingName[] = ["preheatManagesKeys", "preheatManagesNodes"];

/** Returns a warning for each setting that a registry ignores. */
export function unusedByRegistry(config: Config, withSupernode: boolean): string[] {
  const unused = finder(settings, config);
  const hasSupernode = withSupernode && config.supernodeListen !== null;
  const names: SettingName[] = [...supernodeNames, "registryNames"];
  if (config.supernodeListen !== null) names.push("supernodeListen");
  const backupsInAzure = config.backupTo !== null && "azure" in config.backupTo;
  const namesWith = (start: string) => settingNames.filter((name) => name.startsWith(start));
  return [
    ...unused(hasSupernode ? [] : names, "this process runs no supernode"),
    ...unused(
      config.preheatListen === null && config.supernodeUrls.length === 0 ? tokenNames : [],
      "preheatListen is off",
    ),
    ...unused(config.preheatListen === null ? rightNames : [], "preheatListen is off"),
    ...unused(config.adminListen === null ? ["harborMetrics"] : [], "adminListen is off"),
    ...unused(config.store === null ? [] : ["cacheSize"], "the metadata is in a shared store"),
    ...unused(
      config.store !== null && "endpoints" in config.store ? [] : ["storeGcLifeTime"],
      "the metadata is not in a cluster",
    ),
    ...unused(
      config.advisoryFeed === null ? ["advisoryUpdateInterval"] : [],
      "advisoryFeed is off",
    ),
    ...unused(config.backupTo === null ? namesWith("backup") : [], "backupTo is off"),
    ...unused(
      config.backupTo === null || backupsInAzure ? [] : namesWith("backupAzure"),
      "backupTo is not in Azure",
    ),
    ...unused(backupsInAzure ? namesWith("backupS3") : [], "backupTo is not in S3"),
    ...unused(
      config.blobs === null ? [] : ["blobPageCache"],
      `the blobs are in ${config.blobs?.azure ? "Azure" : "S3"}`,
    ),
    ...unused(config.s3CacheDisk === null ? ["s3CacheDirectory"] : [], "s3CacheDisk is off"),
    ...unused(
      config.s3Redirect === null ? [] : ["s3CacheDisk"],
      "s3Redirect sends blob downloads to S3",
    ),
    ...unused(
      config.azureRedirect === null ? [] : ["s3CacheDisk"],
      "azureRedirect sends blob downloads to Azure",
    ),
    ...unused(
      ["warn", "error"].includes(config.logLevel) ? ["accessLog"] : [],
      "logLevel is above info",
    ),
  ];
}

/** Returns a warning for each setting that a standalone supernode ignores. */
export function unusedBySupernode(config: Config): string[] {
  const common = ["data", "adminListen", "insecureListen", "logLevel", "logFormat"];
  const used = new Set([...common, ...supernodeNames, "supernodeListen"]);
  const portNames = [...tokenNames, ...rightNames];
  const preheatNames = [...portNames, "tlsCertificate", "tlsKey"];
  if (config.preheatListen !== null) for (const name of preheatNames) used.add(name);
  // With the feed off, the setting already describes a process that reads no feed.
  if (config.advisoryFeed === null) used.add("advisoryFeed");
  const names = settingNames.filter((name) => !used.has(name));
  const unused = finder(settings, config);
  const needsPort = (name: SettingName): boolean => portNames.includes(name);
  return [
    ...unused(names.filter(needsPort), "preheatListen is off"),
    ...unused(
      names.filter((name) => !needsPort(name)),
      "this process runs no registry",
    ),
  ];
}

/** Returns a warning for each setting that a store ignores. */
export function unusedByStore(config: KvConfig): string[] {
  const unused = finder(kvSettings, config);
  const hasOwnPd = config.pd === null;
  const { regionMaxKeys, regionMaxSize, regionSplitKeys, regionSplitSize } = config;
  return [
    ...unused(
      [
        "name",
        "initialCluster",
        "join",
        ...(config.pdStatusListen === null ? [] : ["pdStatusListen" as const]),
      ],
      "it applies only to sampan serve pd",
    ),
    ...unused(
      hasOwnPd
        ? []
        : [
            "pdListen",
            "pdAddress",
            "replicas",
            "storeDownTime",
            "gcLifeTime",
            "maxMergeRegionSize",
            "maxMergeRegionKeys",
            "splitMergeInterval",
          ],
      "this store uses the PD given by --pd; set it there",
    ),
    ...unused(
      regionSplitSize > (regionMaxSize ?? standaloneRegionBytesMax) ? ["regionSplitSize"] : [],
      "it is larger than regionMaxSize",
    ),
    ...unused(
      regionSplitKeys > regionMaxKeys ? ["regionSplitKeys"] : [],
      "it is larger than regionMaxKeys",
    ),
  ];
}

/** Returns a warning for each setting that a PD member ignores. */
export function unusedByPd(config: KvConfig): string[] {
  const unused = finder(kvSettings, config);
  const isJoining = config.join.length > 0;
  const overridden = unused(isJoining ? ["initialCluster"] : [], "--join takes precedence");
  const storeOnly = unused(
    [
      "pd",
      "stores",
      "storeListen",
      "storeAddress",
      "statusListen",
      "apiVersion",
      "regionMaxSize",
      "regionSplitSize",
      "regionMaxKeys",
      "regionSplitKeys",
      "memoryLimit",
      "cacheSize",
      "inMemoryPessimisticLocks",
      "reserveSpace",
      "snapshotRate",
      "backupDirectories",
    ],
    "this process runs no store",
  );
  return [...overridden, ...storeOnly];
}

/** The returned function gives a warning for each of `names` that differs from its default. */
function finder<Table extends SettingsTable>(table: Table, config: ConfigOf<Table>) {
  const isDefault = (name: keyof Table & string): boolean => {
    const setting = table[name];
    if (setting === undefined || setting.default === null) return config[name] === null;
    return isDeepStrictEqual(setting.kind.parse(setting.default), {
      ok: true,
      value: config[name],
    });
  };
  return (names: readonly (keyof Table & string)[], reason: string): string[] =>
    names
      .filter((name) => !isDefault(name))
      .map((name) => `the setting ${name} has no effect: ${reason}`);
}
