// Azure Container Registry. Manifests are listed and tags are deleted through
// its own API, with the registry's tokens.

import type { Env } from "@sampan/env";
import {
  arrayIn,
  detailsOf,
  fieldOf,
  openTokenApi,
  type Provider,
  type ProviderDeps,
} from "./provider.ts";

export function createAzureProvider(env: Env, deps: ProviderDeps): Provider {
  const api = openTokenApi(env, deps);
  const items = (page: unknown) =>
    arrayIn(fieldOf(page, "manifests") ?? null).flatMap((each) =>
      detailsOf(fieldOf(each, "digest"), fieldOf(each, "tags"), fieldOf(each, "createdTime")),
    );
  return {
    listDetails(name, signal) {
      const scope = `repository:${name}:metadata_read`;
      return api.list({ path: `/acr/v1/${name}/_manifests`, scope, signal, items });
    },
    deleteTag({ name, tag, signal }) {
      const scope = `repository:${name}:delete`;
      return api.call({ method: "DELETE", path: `/acr/v1/${name}/_tags/${tag}`, scope, signal });
    },
  };
}
