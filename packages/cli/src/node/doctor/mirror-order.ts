// Finds a mirror that a runtime tries before the agent. The doctor's test pull passes such a mirror,
// which does not have the digest, although real pulls may stop there.

import { join } from "node:path";
import type { SetupRequest } from "../container-runtime.ts";
import { readContainerdConfig } from "../containerd/config.ts";
import { hostsOf, isAgent } from "../containerd/hosts-toml.ts";
import { parseTable, readTomlText } from "../containerd/toml.ts";
import { mirrorsOf } from "../stargz/config.ts";
import { findSnapshotter, readSnapshotterSettings } from "../stargz/host.ts";

/** Returns null if the agent is the first mirror, and for podman and Docker. */
export async function findEarlierMirror(
  runtime: string,
  request: SetupRequest,
  registry: string,
): Promise<string | null> {
  if (runtime === "stargz") {
    const settings = await readSnapshotterSettings(await findSnapshotter(request));
    const first = String(mirrorsOf(settings, registry)[0]?.["host"]);
    return first === request.mirror ? null : first;
  }
  if (runtime !== "containerd") return null;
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
