// Translates the settings into the options of `createRegistry`.

import { join } from "node:path";
import { portalDirectory } from "@sampan/portal/files";
import type { RegistryOptions } from "@sampan/registry";
import type { Config } from "../config/config.ts";
import type { Records } from "../storage/records.ts";

export function registryOptions(
  { config, version }: { readonly config: Config; readonly version: string },
  { instance, directory }: Pick<Records, "instance" | "directory">,
): RegistryOptions {
  return {
    version,
    portalDirectory,
    externalUrl: config.externalUrl,
    auth: config.auth,
    loginRecheckMs: config.loginRecheck,
    uploadExpiryMs: config.uploadExpiry,
    graceMs: config.gcGrace,
    harborMetrics: config.harborMetrics,
    sparseIndexes: config.sparseIndexes,
    webhookAllow: config.webhookAllow,
    advisoryFeed: config.advisoryFeed,
    advisoryUpdateIntervalMs: config.advisoryUpdateInterval,
    advisoryOptIn: config.advisoryOptIn,
    spoolDirectory: join(directory.path, "tmp"),
    instance,
  };
}
