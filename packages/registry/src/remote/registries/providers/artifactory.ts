// JFrog Artifactory. The first component of a name is the key of one of its Docker repositories, and each
// of those has a catalog of its own. The URL of a single Docker repository is an ordinary registry.

import { type Env, ok } from "@sampan/env";
import { namespacesOf } from "../name-filter.core.ts";
import {
  arrayIn,
  basic,
  fieldOf,
  listEach,
  openVendorApi,
  type Provider,
  type ProviderDeps,
  type Signal,
  textIn,
} from "./provider.ts";

const repositories = "/artifactory/api/repositories";

export function createArtifactoryProvider(env: Env, deps: ProviderDeps): Provider {
  // Older releases reject a monolithic upload (RTFACT-19344).
  const needsPatch = true;
  if (deps.origin.pathname.includes("/api/docker/")) return { needsPatch };
  const api = openVendorApi(env, deps, basic(deps.credentials));
  const listKeys = (query: string, signal: Signal) =>
    api.list({ path: repositories + query, signal, items: keysIn });

  return {
    needsPatch,
    async listRepositories(parents, signal) {
      const named = namespacesOf(parents);
      const keys = named === null ? await listKeys("?packageType=docker", signal) : ok(named);
      if (!keys.ok) return keys;
      return listEach(keys.value, (key) =>
        api.list({
          path: `/artifactory/api/docker/${encodeURIComponent(key)}/v2/_catalog`,
          signal,
          items: (page) =>
            arrayIn(fieldOf(page, "repositories")).map((name) => `${key}/${textIn(name)}`),
        }),
      );
    },
    // After a refusal, the push itself reports what is wrong.
    async prepareRepository(name, signal) {
      const [key = ""] = name.split("/");
      // The list has all package types, because a PUT may replace a repository.
      const keys = await listKeys("", signal);
      if (keys.ok && key !== name && !keys.value.some((each) => each.toLowerCase() === key)) {
        const body = { key, rclass: "local", packageType: "docker" };
        await api.call({
          method: "PUT",
          path: `${repositories}/${key}`,
          body,
          ignoresReply: true,
          signal,
        });
      }
      return ok(null);
    },
  };
}

function keysIn(page: unknown): string[] {
  return arrayIn(page).map((each) => textIn(fieldOf(each, "key")));
}
