// Translates the settings into the options of `createRegistry`.

import { hostname } from "node:os";
import { join } from "node:path";
import { portalDirectory } from "@sampan/portal/files";
import type { RegistryOptions } from "@sampan/registry";
import type { Config } from "../config/config.ts";
import { planMemory } from "../config/memory.ts";
import type { Records } from "../storage/records.ts";

export function registryOptions(
  { config, version }: { readonly config: Config; readonly version: string },
  {
    instance,
    directory,
    sharedBy = null,
  }: Pick<Records, "instance" | "directory"> & Partial<Records>,
  worker = 1,
): RegistryOptions {
  return {
    version,
    portalDirectory,
    externalUrl: config.externalUrl,
    registryNames: config.registryNames,
    auth: config.auth,
    loginRecheckMs: config.loginRecheck,
    uploadExpiryMs: config.uploadExpiry,
    graceMs: config.gcGrace,
    harborMetrics: config.harborMetrics,
    sparseIndexes: config.sparseIndexes,
    webhookAllow: config.webhookAllow,
    advisoryFeed: config.advisoryFeed,
    advisoryUpdateIntervalMs: config.advisoryUpdateInterval,
    advisoryMaxAgeMs: config.advisoryMaxAge,
    advisoryOptIn: config.advisoryOptIn,
    spoolDirectory: join(directory.path, "tmp"),
    instance,
    instanceName: sharedBy === null ? undefined : `${hostname()}:${config.listen.port}`,
    blobCache: blobCacheOptions(config, directory.path, worker),
  };
}

function blobCacheOptions(
  config: Config,
  dataPath: string,
  worker: number,
): RegistryOptions["blobCache"] {
  if (config.blobs === null) return undefined;
  const { s3CacheDisk, workers } = config;
  const memoryBytes = planMemory(config).blobCacheBytes;
  const redirects = (config.s3Redirect ?? config.azureRedirect) !== null;
  if (s3CacheDisk === null || redirects) return { memoryBytes, disk: null };
  const directory = config.s3CacheDirectory ?? join(dataPath, "blob-cache");
  return {
    memoryBytes,
    disk: { directory, bytesMax: Math.floor(s3CacheDisk / workers), worker, workers },
  };
}
