// The health of a registry.

import type { ApiHealthReport } from "@sampan/registry/schema";
import { api, withQuery } from "../admin/client/paths.ts";
import type { ServerClient } from "../admin/client/server-client.ts";
import type { HealthSource } from "./source.ts";

export function createRegistrySource(server: ServerClient): HealthSource {
  const mutes = api`/system/health/mutes`;
  return {
    name: server.url,
    report: async () =>
      (await server.demand("GET", api`/system/health?refresh=true`)).body as ApiHealthReport,
    mute: async (request) => void (await server.demand("POST", mutes, request)),
    unmute: async (target) => void (await server.demand("DELETE", withQuery(mutes, target))),
    bundle: async () => (await server.demand("GET", api`/systeminfo`)).body as object,
  };
}
