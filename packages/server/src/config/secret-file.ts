// Reads secrets from files, such as those that Kubernetes, Docker and systemd mount.

import { stat } from "node:fs/promises";
import { assert, type Env, err, ok, type Result } from "@sampan/env";
import { Reloadable } from "@sampan/env/async";
import { parseSecret } from "@sampan/env/parse";
import type { AzureTarget } from "@sampan/oci/objects";
import type { S3Credentials } from "@sampan/oci/s3";
import { readTextFile } from "../text-file.ts";
import { type AzureGroup, resolveAzureTarget } from "./azure-target.ts";
import type { BucketLocation } from "./blob-location.ts";
import type { ResolvedConfig } from "./resolved-config.ts";
import { type Config, settings } from "./settings.ts";

const secretFileBytesMax = 16 * 1024;

/** The secret settings, with their names in errors. Each has a twin whose name ends in `File`. */
const secretNouns = {
  adminPassword: "admin password",
  reporterToken: "reporter token",
  storePassword: "database password",
  s3AccessKey: "S3 access key",
  s3SecretKey: "S3 secret key",
  azureKey: "Azure account key",
  azureSas: "Azure SAS",
  backupPassphrase: "backup passphrase",
  backupS3AccessKey: "S3 access key for backups",
  backupS3SecretKey: "S3 secret key for backups",
  backupAzureKey: "Azure account key for backups",
  backupAzureSas: "Azure SAS for backups",
  preheatToken: "preheat token",
  controlToken: "control token",
} as const;

export type SecretName = keyof typeof secretNouns;
type TokenName = Extract<SecretName, `${string}Token`>;
export const secretNames = Object.keys(secretNouns) as readonly SecretName[];

/**
 * Returns the file's one line, without a BOM or line ending. `noun` names the secret in the error,
 * which never quotes the content.
 */
export async function readSecretFile(path: string, noun: string): Promise<Result<string, string>> {
  // If a token was given in place of its path, the error for a missing file would print it.
  if (/^join_[\w-]{40,}$/.test(path)) {
    return err(`expected the path of the ${noun} file, but got a join token`);
  }
  if (/AccountKey=|[?&]sig=|^[A-Za-z0-9+/]{86}==$/i.test(path)) {
    return err(`expected the path of the ${noun} file, but got a secret`);
  }
  const file = await readTextFile(path, { noun: `${noun} file`, bytesMax: secretFileBytesMax });
  if (!file.ok) return file;
  if (!file.value.isExact) return unusable(noun, path, "is not valid UTF-8; save it as UTF-8");
  const secret = parseSecret(file.value.text.replace(/^\s*\n|\n\s*$/g, ""));
  if (!secret.ok || secret.value.trim() === "") return unusable(noun, path, "is empty");
  if (!secret.value.includes("\n")) return secret;
  return unusable(noun, path, `has several lines; the file must contain only the ${noun}`);
}

/** Returns a secret setting, from its file if it has one. The value is null if neither is set. */
export async function readSecretSetting(
  config: Config,
  name: SecretName,
): Promise<Result<string | null, string>> {
  const path = config[`${name}File`];
  if (path === null) return ok(config[name]);
  const text = await readSecretFile(path, secretNouns[name]);
  if (!text.ok) return text;
  const { kind } = settings[name];
  const parsed = kind.parse(text.value);
  if (parsed.ok) return ok(String(parsed.value));
  return unusable(secretNouns[name], path, `${parsed.error}; expected ${kind.allowed}`);
}

/**
 * Reads secret settings that belong together, and reads their files again on demand, so that they can
 * be rotated. The values are in the order of `names`. `noun` names them in the log.
 */
export async function followSecrets(
  env: Env,
  config: Config,
  { noun, names }: { readonly noun: string; readonly names: readonly SecretName[] },
): Promise<Result<Reloadable<(string | null)[]>, string>> {
  let source = config;
  for (const name of names) {
    const path = config[`${name}File`];
    if (path === null || (await stat(path).catch(() => null))?.isFile()) continue;
    // A pipe can be read only once, which `readRegistrySecrets` may have done.
    const once = config[name] === null ? await readSecretSetting(config, name) : ok(config[name]);
    if (!once.ok) return once;
    source = { ...source, [name]: once.value, [`${name}File`]: null };
  }
  const read = async (): Promise<Result<(string | null)[], string>> => {
    const values: (string | null)[] = [];
    for (const name of names) {
      const secret = await readSecretSetting(source, name);
      if (!secret.ok) return secret;
      values.push(secret.value);
    }
    return ok(values);
  };
  const first = await read();
  if (!first.ok) return first;
  return ok(new Reloadable(env, { noun, first: first.value, read, mustSettle: true }));
}

/** Each use reads the file, so that both sides agree after their Secret changes. The token must be set. */
export async function followToken(
  env: Env,
  config: Config,
  name: TokenName,
): Promise<Result<() => Promise<string>, string>> {
  const token = await followSecrets(env, config, { noun: secretNouns[name], names: [name] });
  if (!token.ok) return token;
  return ok(async () => {
    const [value] = await token.value.latest();
    assert(typeof value === "string", "the caller has checked that the token is set");
    return value;
  });
}

/** The value is undefined if the token is not set. */
export async function followOptionalToken(
  env: Env,
  config: Config,
  name: TokenName,
): Promise<Result<(() => Promise<string>) | undefined, string>> {
  const isSet = (config[name] ?? config[`${name}File`]) !== null;
  return isSet ? await followToken(env, config, name) : ok(undefined);
}

const s3KeyNames = {
  blobs: ["s3AccessKey", "s3SecretKey"],
  backups: ["backupS3AccessKey", "backupS3SecretKey"],
} as const;
/** How long storage keys are used before their files are read again. */
const keysAgeMsMax = 1_000;

/** The value is undefined unless both keys are set. */
export async function followS3Keys(
  env: Env,
  config: Config,
  bucket: keyof typeof s3KeyNames,
): Promise<Result<(() => Promise<S3Credentials>) | undefined, string>> {
  const noun = `S3 key for ${bucket}`;
  const keys = await followSecrets(env, config, { noun, names: s3KeyNames[bucket] });
  if (!keys.ok) return keys;
  if (keys.value.current.includes(null)) return ok(undefined);
  return ok(async () => {
    const [accessKeyId, secretAccessKey] = await keys.value.latest(keysAgeMsMax);
    return { accessKeyId: accessKeyId ?? "", secretAccessKey: secretAccessKey ?? "" };
  });
}

/** Returns a target whose key or SAS follows its file. An unusable change keeps the last good one. */
export async function followAzureTarget(
  env: Env,
  config: Config,
  { location, group }: { readonly location: BucketLocation; readonly group: AzureGroup },
): Promise<Result<AzureTarget, string>> {
  const names = [`${group}Key`, `${group}Sas`] as const;
  const secrets = await followSecrets(env, config, { noun: "Azure key or SAS", names });
  if (!secrets.ok) return secrets;
  const resolve = (at: BucketLocation, [key, sas]: readonly (string | null)[]) =>
    resolveAzureTarget({ ...config, [names[0]]: key, [names[1]]: sas }, at, group);
  let seen = secrets.value.current;
  const first = resolve(location, seen);
  if (!first.ok || names.every((name) => config[`${name}File`] === null)) return first;
  const fixed = { ...location, azure: { account: first.value.account } };
  let { credentials } = first.value;
  const readCredentials = async (): Promise<AzureTarget["credentials"]> => {
    const latest = await secrets.value.latest(keysAgeMsMax);
    if (latest.every((text, index) => text === seen[index])) return credentials;
    seen = latest;
    const next = resolve(fixed, latest);
    if (next.ok) credentials = next.value.credentials;
    else env.log.warn("keeping the previous Azure key or SAS", { reason: next.error });
    return credentials;
  };
  return ok({ ...first.value, readCredentials });
}

/** Fills in the secrets of `group` from their files, unless that was done before. */
export async function withAzureSecrets(
  config: Config,
  group: AzureGroup,
): Promise<Result<Config, string>> {
  let filled = config;
  for (const name of [`${group}Key`, `${group}Sas`] as const) {
    if (config[name] !== null) continue;
    const secret = await readSecretSetting(config, name);
    if (!secret.ok) return secret;
    filled = { ...filled, [name]: secret.value };
  }
  return ok(filled);
}

/**
 * Returns the configuration with the secrets for blobs in Azure, and with the account in `blobs`, where
 * it is part of the blob store's identity. Any other configuration is returned as it is.
 */
export async function withAzureAccount(config: Config): Promise<Result<Config, string>> {
  if (config.blobs?.azure === undefined) return ok(config);
  const filled = await withAzureSecrets(config, "azure");
  if (!filled.ok) return filled;
  const target = resolveAzureTarget(filled.value, config.blobs, "azure");
  if (!target.ok) return target;
  const { account } = target.value;
  return ok({ ...filled.value, blobs: { ...config.blobs, azure: { account } } });
}

/**
 * Returns the configuration with the registry's secrets filled in from their files. Other commands
 * that share the configuration do not call this, so they need no access to the files.
 */
export async function readRegistrySecrets(config: Config): Promise<Result<ResolvedConfig, string>> {
  const warnings: string[] = [];
  const problems: string[] = [];
  const located = await withAzureAccount(config);
  if (!located.ok) problems.push(located.error);
  let filled = located.ok ? located.value : config;
  for (const name of ["adminPassword", "s3AccessKey", "s3SecretKey"] as const) {
    const secret = await readSecretSetting(config, name);
    if (secret.ok) filled = { ...filled, [name]: secret.value };
    else problems.push(secret.error);
    const path = config[`${name}File`];
    if (path !== null && /^\s|\s$/.test(filled[name] ?? "")) {
      warnings.push(
        `${path} begins or ends with a space, which is part of the ${secretNouns[name]}`,
      );
    }
  }
  return problems.length === 0 ? ok({ config: filled, warnings }) : err(problems.join("\n"));
}

function unusable(noun: string, path: string, cause: string): Result<never, string> {
  return err(`cannot use the ${noun} in ${path}: it ${cause}`);
}
