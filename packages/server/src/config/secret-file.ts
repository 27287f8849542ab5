// Reads secrets from files, such as those that Kubernetes, Docker and systemd mount.

import { stat } from "node:fs/promises";
import { assert, err, ok, type Result } from "@sampan/env";
import { parseSecret } from "@sampan/env/parse";
import { readTextFile } from "../text-file.ts";
import type { ResolvedConfig } from "./resolved-config.ts";
import { type Config, settings } from "./settings.ts";

const secretFileBytesMax = 16 * 1024;

/** The secret settings, with their names in errors. Each has a twin whose name ends in `File`. */
const secretNouns = {
  adminPassword: "admin password",
  storePassword: "database password",
  s3AccessKey: "S3 access key",
  s3SecretKey: "S3 secret key",
  backupPassphrase: "backup passphrase",
  backupS3AccessKey: "S3 access key for backups",
  backupS3SecretKey: "S3 secret key for backups",
  preheatToken: "preheat token",
} as const;

export type SecretName = keyof typeof secretNouns;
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
 * Returns a function that reads the preheat token again, so that registries and supernodes agree after
 * their Secret changes. While the file is unusable, the last token stays in force.
 */
export async function followPreheatToken(
  config: Config,
): Promise<Result<() => Promise<string>, string>> {
  const first = await readSecretSetting(config, "preheatToken");
  if (!first.ok) return first;
  assert(first.value !== null, "the configuration's rules require a preheat token");
  let token = first.value;
  // A pipe can be read only once.
  const path = config.preheatTokenFile;
  const file = path === null ? null : await stat(path).catch(() => null);
  if (!file?.isFile()) return ok(async () => token);
  return ok(async () => {
    const read = await readSecretSetting(config, "preheatToken");
    if (read.ok && read.value !== null) token = read.value;
    return token;
  });
}

/**
 * Returns the configuration with the registry's secrets filled in from their files. Other commands
 * that share the configuration do not call this, so they need no access to the files.
 */
export async function readRegistrySecrets(config: Config): Promise<Result<ResolvedConfig, string>> {
  const warnings: string[] = [];
  const problems: string[] = [];
  let filled = config;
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
