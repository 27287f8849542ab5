// The part of a bug report that describes a registry's process.

import { stat } from "node:fs/promises";
import { redact } from "@sampan/env/health";
import type { NodeEnv } from "@sampan/env/node";
import { createStateGauges } from "../admin/state-gauges.ts";
import { azureSecretParts } from "../config/azure-secret.ts";
import { azureSecretVariables } from "../config/azure-settings.ts";
import type { Config } from "../config/config.ts";
import { readSecretSetting, secretNames } from "../config/secret-file.ts";
import type { Workers } from "../workers/workers.ts";
import { describeConfig, type RegistryState } from "./registry-debug.ts";

const metricLinesMax = 20_000;

interface BundleDeps extends Pick<RegistryState, "role" | "local"> {
  readonly workers: Workers | null;
}

export async function describeForBundle(
  env: NodeEnv,
  { role, local, workers }: BundleDeps,
): Promise<object> {
  const { config, version } = role;
  await createStateGauges(env.metrics, { version, local }).refresh();
  const metrics = await (workers ?? env).renderMetrics();
  const { platform, arch, versions } = process;
  const settings = describeConfig(config).rows.filter(([, value]) => value !== "not set");
  return {
    process: { node: versions.node, platform, arch, uptime_seconds: Math.round(process.uptime()) },
    settings: Object.fromEntries(settings),
    warnings: await redactedWarnings(env, config),
    metrics: metrics
      .split("\n")
      .filter((line) => /^\w/.test(line))
      .slice(0, metricLinesMax),
  };
}

/** A warning may quote another server's error, which may quote a secret setting. */
export async function redactedWarnings(env: NodeEnv, config: Config): Promise<unknown> {
  const secrets = secretNames.map((name) => config[name]);
  for (const name of secretNames) {
    const path = config[`${name}File`];
    // A second read of a pipe would hang.
    if (path === null || !(await stat(path).catch(() => null))?.isFile()) continue;
    const secret = await readSecretSetting(config, name);
    if (secret.ok) secrets.push(secret.value);
  }
  const url = config.store !== null && "url" in config.store ? config.store.url : "";
  for (const [, inLogin, inQuery] of url.matchAll(/\/\/[^:@]*:([^@]*)@|password=([^&]*)/g)) {
    secrets.push(decodeURIComponent(inLogin ?? inQuery ?? ""));
  }
  for (const [name] of azureSecretVariables) secrets.push(config.azureVariables?.[name] ?? null);
  const given = secrets.filter((secret) => secret !== null);
  return redact(env.recentWarnings(), [...new Set([...given, ...given.flatMap(azureSecretParts)])]);
}
