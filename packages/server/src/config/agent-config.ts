// Resolves and validates an agent's configuration.

import { err, ok, type Result } from "@sampan/env";
import { type AgentConfig, agentSettings } from "./agent-settings.ts";
import { formatAddress, isLoopback } from "./config.ts";
import type { Layer } from "./layer.ts";
import { checkProxyConfig } from "./proxy-settings.ts";
import { flagOf } from "./table.ts";
import { readValues } from "./values.ts";

export { type AgentConfig, agentSettings } from "./agent-settings.ts";

export interface ResolvedAgentConfig {
  readonly config: AgentConfig;
  /** Lines for the log. */
  readonly warnings: readonly string[];
}

/** `layers` are in order of rising precedence. The error has one line for each problem. */
export function resolveAgentConfig(
  layers: readonly Layer[],
): Result<ResolvedAgentConfig, readonly string[]> {
  const read = readValues(agentSettings, layers);
  if (!read.ok) return read;
  const { origins, values: config } = read.value;
  const { adminListen, insecureListen, listen } = config;
  if (adminListen !== null && !insecureListen && !isLoopback(adminListen.host)) {
    const origin = origins.get("adminListen") ?? flagOf("adminListen");
    return err([
      `${origin}: ${formatAddress(adminListen)} would expose metrics and state to the network without ` +
        "authentication; use 127.0.0.1 or off, or set --insecure-listen if that network is trusted",
    ]);
  }
  const problems = checkProxyConfig(config, origins);
  if (problems.length > 0) return err(problems);
  const warnings = [...read.value.warnings];
  if (!insecureListen && !isLoopback(listen.host)) {
    warnings.push(
      `${formatAddress(listen)} serves plain HTTP, so images and credentials are not ` +
        "encrypted; the container runtime on this node only needs 127.0.0.1",
    );
  }
  return ok({ config, warnings });
}
