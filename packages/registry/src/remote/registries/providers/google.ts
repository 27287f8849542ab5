// Google Artifact Registry. Its tag list also has a `manifest` object with every digest.

import type { Env } from "@sampan/env";
import { detailsOf, fieldOf, openTokenApi, type Provider, type ProviderDeps } from "./provider.ts";

export function createGoogleProvider(env: Env, deps: ProviderDeps): Provider {
  const api = openTokenApi(env, deps);
  const items = (page: unknown) =>
    Object.entries(fieldOf(page, "manifest") ?? {}).flatMap(([digest, manifest]) =>
      detailsOf(digest, fieldOf(manifest, "tag"), Number(fieldOf(manifest, "timeUploadedMs"))),
    );
  return {
    listDetails: (name, signal) =>
      api.list({ path: `/v2/${name}/tags/list`, scope: `repository:${name}:pull`, signal, items }),
    deleteTag: ({ standard }) => standard(),
  };
}
