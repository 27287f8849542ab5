// Finds a mirror that a runtime tries before the agent. The doctor's test pull passes such a mirror,
// which does not have the digest, although real pulls may stop there.

import { join } from "node:path";
import type { SetupRequest } from "./container-runtime.ts";
import { readContainerdConfig } from "./containerd-config.ts";
import { parseTable, readTomlText } from "./containerd-toml.ts";
import { hostsOf, isAgent } from "./hosts-toml.ts";

/** Reads only containerd's hosts.toml. Returns null if the agent is the first mirror there. */
export async function findEarlierMirror(
  request: SetupRequest,
  registry: string,
): Promise<string | null> {
  const { hostsFolder } = await readContainerdConfig(request);
  if (hostsFolder === null) return null;
  for (const name of [registry.replace(/:(\d+)$/, "_$1_"), registry, "_default"]) {
    const path = join(hostsFolder, name, "hosts.toml");
    const text = await readTomlText(path);
    if (text === null) continue;
    const [first] = hostsOf(parseTable(path, text));
    return first === undefined || isAgent(first, request.mirror) ? null : first;
  }
  return null;
}
