// Resolves the configuration of a registry or supernode, and checks the rules that involve several
// settings.

import { err, ok, type Result } from "@sampan/env";
import { isLoopback } from "@sampan/env/parse";
import { formsOf } from "./azure-target.ts";
import { type Address, formatAddress } from "./kind.ts";
import type { Layer } from "./layer.ts";
import type { ResolvedConfig } from "./resolved-config.ts";
import { conflictsWithKey } from "./s3-encryption.ts";
import { type SecretName, secretNames } from "./secret-file.ts";
import { type Config, type SettingName, settingNames, settings } from "./settings.ts";
import { flagOf } from "./table.ts";
import { type Origins, readValues } from "./values.ts";

export { readLocalAccess } from "../preheat/local-access.ts";
export { type BucketLocation, formatBucketLocation } from "./blob-location.ts";
export { readFileLayer } from "./file.ts";
export { limitHeap, trimOnGrowth } from "./heap.ts";
export { type Address, formatAddress } from "./kind.ts";
export { type Environment, type Layer, readEnvironment, readFlags } from "./layer.ts";
export { planBudgetBytes, planMemory } from "./memory.ts";
export { withMemoryBudget } from "./memory-budget.ts";
export type { ResolvedConfig } from "./resolved-config.ts";
export { readRegistrySecrets, readSecretFile, withAzureAccount } from "./secret-file.ts";
export { type Config, type SettingName, settingNames, settings } from "./settings.ts";
export {
  type ClusterLocation,
  formatClusterLocation,
  formatStoreLocation,
} from "./store-location.ts";
export { planStoreMemory, storeMemoryBytes } from "./store-memory.ts";
export { environmentNameOf, flagOf, type SettingsTable } from "./table.ts";

/** `layers` are in order of rising precedence. The error has one line for each problem. */
export function resolveConfig(layers: readonly Layer[]): Result<ResolvedConfig, readonly string[]> {
  const read = readValues(settings, layers);
  if (!read.ok) return read;
  const { origins, values, warnings } = read.value;
  const azureVariables = layers.findLast((layer) => layer.azureVariables)?.azureVariables;
  const config: Config = {
    ...values,
    ...(azureVariables && { azureVariables }),
  };
  const broken = rules.map((rule) => rule(config, origins)).filter((problem) => problem !== null);
  if (broken.length > 0) return err(broken);
  return ok({
    config,
    warnings: [
      ...warnings,
      ...plainHttpWarning(config),
      ...visiblePasswordWarning(config, origins),
    ],
  });
}

export { isLoopback };

/** Returns a URL at which this machine can reach the listener. */
export function localUrl({ host, port }: Address, scheme: "http" | "https" = "http"): string {
  const everywhere = host === "" || host === "0.0.0.0" || host === "::";
  return `${scheme}://${formatAddress({ host: everywhere ? "127.0.0.1" : host, port })}`;
}

/** Returns the scheme of the registry's port. The admin port always uses plain HTTP. */
export function schemeOf({ tlsCertificate }: Config): "http" | "https" {
  return tlsCertificate === null ? "http" : "https";
}

/** Returns where a setting was given, or its flag if it has the default value. */
function originOf(origins: Origins, name: SettingName): string {
  return origins.get(name) ?? flagOf(name);
}

function hasSecret(origins: Origins, name: SecretName): boolean {
  return origins.has(name) || origins.has(`${name}File`);
}

const encryptionSettings = [
  ["s3Encryption", "s3KmsKeyId"],
  ["backupS3Encryption", "backupS3KmsKeyId"],
] as const;

/**
 * Each rule returns a problem or null. It names a value by its origin, which need not be a flag.
 */
const rules: readonly ((config: Config, origins: Origins) => string | null)[] = [
  ({ auth, listen }, origins) => {
    if (auth !== "none" || isLoopback(listen.host)) return null;
    const clients = `any client that can reach ${formatAddress(listen)} (${originOf(origins, "listen")})`;
    return (
      `${originOf(origins, "auth")}: none would give full access to ${clients}; ` +
      "listen on 127.0.0.1, or use password"
    );
  },
  ({ adminListen, insecureListen }, origins) => {
    if (adminListen === null || insecureListen || isLoopback(adminListen.host)) return null;
    return (
      `${originOf(origins, "adminListen")}: ${formatAddress(adminListen)} would expose metrics and ` +
      "state to the network without authentication; use 127.0.0.1 or off, or set " +
      "--insecure-listen if that network is trusted"
    );
  },
  ({ tlsCertificate, tlsKey }, origins) => {
    if ((tlsCertificate === null) === (tlsKey === null)) return null;
    const [given, missing] =
      tlsKey === null
        ? (["tlsCertificate", "tlsKey"] as const)
        : (["tlsKey", "tlsCertificate"] as const);
    return `${originOf(origins, given)}: TLS also requires ${originOf(origins, missing)}`;
  },
  ...secretNames.map((name) => (_: Config, origins: Origins) => {
    const [direct, file] = [origins.get(name), origins.get(`${name}File`)];
    if (direct === undefined || file === undefined) return null;
    return `${file}: cannot be combined with ${direct}; remove one of them`;
  }),
  ({ preheatListen }, origins) => {
    if (preheatListen === null || hasSecret(origins, "preheatToken")) return null;
    return `${originOf(origins, "preheatListen")}: needs a token; set ${formsOf("preheatToken")}`;
  },
  ({ supernodeUrls }, origins) => {
    if (supernodeUrls.length === 0 || hasSecret(origins, "preheatToken")) return null;
    return `${originOf(origins, "supernodeUrls")}: needs a token; set ${formsOf("preheatToken")}`;
  },
  (_, origins) => {
    const hasAccessKey = hasSecret(origins, "s3AccessKey");
    if (hasAccessKey === hasSecret(origins, "s3SecretKey")) return null;
    const [given, missing] = hasAccessKey
      ? (["s3AccessKey", "s3SecretKey"] as const)
      : (["s3SecretKey", "s3AccessKey"] as const);
    const origin = origins.get(given) ?? originOf(origins, `${given}File`);
    return `${origin}: S3 needs an access key and a secret key; set ${formsOf(missing)} too`;
  },
  ...encryptionSettings.map(([mode, key]) => (config: Config, origins: Origins) => {
    if (!conflictsWithKey(config[mode], config[key])) return null;
    const other = `${config[mode]} in ${originOf(origins, mode)}`;
    return `${originOf(origins, key)}: cannot be combined with ${other}; use sse-kms, or remove the key`;
  }),
  ({ blobs }, origins) => {
    const given = blobs === null ? s3Settings.find((name) => origins.has(name)) : undefined;
    if (given === undefined) return null;
    return `${originOf(origins, given)}: has no effect without S3 storage; set --blobs s3://BUCKET`;
  },
  ({ blobs }, origins) => {
    const given = blobs?.azure ? onlyS3Settings.find((name) => origins.has(name)) : undefined;
    if (given === undefined) return null;
    const remedy = given === "s3Redirect" ? "use --azure-redirect" : "remove it";
    return `${originOf(origins, given)}: has no effect with blobs in Azure; ${remedy}`;
  },
  ({ blobs }, origins) => {
    const given = blobs?.azure ? undefined : azureSettings.find((name) => origins.has(name));
    if (given === undefined) return null;
    const remedy = "set --blobs azure://CONTAINER";
    return `${originOf(origins, given)}: has no effect without Azure storage; ${remedy}`;
  },
  ({ store }, origins) => {
    const given = store === null ? storeSettings.find((name) => origins.has(name)) : undefined;
    if (given === undefined) return null;
    const remedy = "set --store postgres://… or tikv://…";
    return `${originOf(origins, given)}: has no effect with the embedded store; ${remedy}`;
  },
  ({ store, workers }, origins) => {
    if (workers === 1 || store !== null) return null;
    return (
      `${originOf(origins, "workers")}: ${workers} processes cannot share the embedded store; ` +
      "use one worker, or set --store postgres://… or tikv://…"
    );
  },
  ({ store }, origins) => {
    const given = origins.get("storePassword") ?? origins.get("storePasswordFile");
    if (given === undefined) return null;
    if (store === null || "endpoints" in store) {
      return `${given}: has no effect without PostgreSQL; set --store postgres://…`;
    }
    if (!store.hasPassword) return null;
    const url = originOf(origins, "store");
    return `${given}: cannot be combined with the password in ${url}; remove one of them`;
  },
  ({ store, storeCa, storeCertificate }, origins) => {
    if (store === null || "endpoints" in store || storeCa === null) return null;
    const { parameters } = store;
    const replaced = ["sslrootcert", ...(storeCertificate === null ? [] : ["sslcert", "sslkey"])];
    const mode = parameters.get("sslmode")?.trim().toLowerCase() ?? "verify-full";
    // The store treats an empty mode as unset, and may then connect without TLS.
    const conflict = ["", "disable", "allow", "prefer"].includes(mode)
      ? `sslmode=${mode}`
      : replaced.find((name) => parameters.has(name));
    if (conflict === undefined) return null;
    const given = originOf(origins, "storeCa");
    const url = originOf(origins, "store");
    return `${given}: cannot be combined with ${conflict} in ${url}; remove one of them`;
  },
  ({ storeCa, storeCertificate, storeKey }, origins) => {
    if ((storeCertificate === null) !== (storeKey === null)) {
      const given = storeKey === null ? "storeCertificate" : "storeKey";
      const missing = storeKey === null ? "storeKey" : "storeCertificate";
      return `${originOf(origins, given)}: mutual TLS also requires ${originOf(origins, missing)}`;
    }
    if (storeCertificate === null || storeCa !== null) return null;
    return `${originOf(origins, "storeCertificate")}: mutual TLS also requires --store-ca`;
  },
  ({ adminListen, listen }, origins) => {
    if (adminListen === null || listen.port === 0 || adminListen.port !== listen.port) return null;
    const collide =
      [listen.host, adminListen.host].includes("") || adminListen.host === listen.host;
    if (!collide) return null;
    const taken = `${formatAddress(adminListen)} is already used by ${originOf(origins, "listen")}`;
    const remedy = origins.has("adminListen")
      ? "choose another port, or off"
      : "that is the admin port's default, so change one of the two ports or turn this one off";
    return `${originOf(origins, "adminListen")}: ${taken}; ${remedy}`;
  },
];

const storeSettings = ["storeCa", "storeCertificate", "storeKey"] as const;
const s3Settings = settingNames.filter((name) => name.startsWith("s3"));
const onlyS3Settings = s3Settings.filter((name) => !/^s3(Cache|IdleTimeout)/.test(name));
const azureSettings = settingNames.filter((name) => name.startsWith("azure"));

function visiblePasswordWarning({ store }: Config, origins: Origins): string[] {
  const hasPassword = store !== null && "hasPassword" in store && store.hasPassword;
  if (!hasPassword || origins.get("store") !== flagOf("store")) return [];
  return [
    "--store contains a password, which other users of this machine can see; " +
      `set ${formsOf("storePassword")} instead`,
  ];
}

function plainHttpWarning(config: Config): string[] {
  const { externalUrl, insecureListen, listen } = config;
  if (schemeOf(config) === "https") return [];
  if (isLoopback(listen.host) || insecureListen) return [];
  if (externalUrl?.startsWith("https://") === true) return [];
  return [
    `${formatAddress(listen)} serves plain HTTP, so passwords and images are not encrypted; ` +
      "set --tls-certificate and --tls-key, or use a TLS proxy and set " +
      "--external-url or --insecure-listen",
  ];
}
