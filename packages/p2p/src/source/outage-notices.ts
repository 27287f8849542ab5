// Tells the operator that a registry is down. Pulls from the cache succeed, so nothing else shows it.

import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { FoundManifest, ManifestRequest } from "./source.ts";

const repeatMs = 60_000;
const registriesMax = 1_024;

export type NoteOutage = (
  wanted: Pick<ManifestRequest, "registry" | "repository">,
  found: Pick<FoundManifest, "pull">,
) => void;

/** Logs a manifest that came from the node's records, at most once a minute for each registry. */
export function createOutageNotices({ clock, log }: Pick<Env, "clock" | "log">): NoteOutage {
  const logged = new BoundedCache<string, true>({ clock, max: registriesMax });
  return ({ registry, repository }, { pull }) => {
    if (pull !== "recalled" || logged.peek(registry) !== undefined) return;
    logged.set(registry, true, repeatMs);
    log.warn("the registry is unavailable; serving cached images", { registry, repository });
  };
}
