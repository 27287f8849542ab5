// GitHub's container registry. Repositories are listed as packages by GitHub's REST API, which
// takes the same token.

import type { Env } from "@sampan/env";
import { namespacesOf } from "../name-filter.core.ts";
import { githubRegistryUrl } from "../registry-type.core.ts";
import {
  type ArtifactDetail,
  arrayIn,
  bearer,
  detailsOf,
  fieldOf,
  listEach,
  namesIn,
  openVendorApi,
  type Provider,
  type ProviderDeps,
  refusal,
} from "./provider.ts";

export function createGithubProvider(env: Env, deps: ProviderDeps): Provider {
  // The token of another host, such as GitHub Enterprise Server, must not reach github.com.
  if (deps.origin.origin !== githubRegistryUrl) return { deleteTag };
  const github = { ...deps, origin: new URL("https://api.github.com") };
  const api = openVendorApi(env, github, bearer(deps.credentials?.password));
  return {
    async listRepositories(parents, signal) {
      const owners = namespacesOf(parents);
      if (owners === null || deps.credentials === null) {
        return refusal(
          400,
          "wildcards on GHCR need a login, and a name filter that starts with the owner, such as acme/*",
        );
      }
      return listEach(owners, async (owner) => {
        const path = `${encodeURIComponent(owner)}/packages?package_type=container&per_page=100`;
        const items = (page: unknown) => namesIn(page).map((name) => `${owner}/${name}`);
        const listed = await api.list({ path: `/orgs/${path}`, signal, items });
        if (listed.ok || listed.error.code !== "not-found") return listed;
        return api.list({ path: `/users/${path}`, signal, items });
      });
    },
    async listDetails(name, signal) {
      if (deps.credentials === null) return refusal(401, "GitHub lists versions only with a login");
      const [owner, ...rest] = name.split("/");
      const path = `${owner}/packages/container/${rest.join("%2F")}/versions?per_page=100`;
      const listed = await api.list({ path: `/orgs/${path}`, signal, items: versionsIn });
      if (listed.ok || listed.error.code !== "not-found") return listed;
      return api.list({ path: `/users/${path}`, signal, items: versionsIn });
    },
    deleteTag,
  };
}

function versionsIn(page: unknown): ArtifactDetail[] {
  return arrayIn(page).flatMap((version) => {
    const tags = fieldOf(fieldOf(fieldOf(version, "metadata"), "container"), "tags");
    return detailsOf(fieldOf(version, "name"), tags, fieldOf(version, "created_at"));
  });
}

/** GitHub deletes only whole package versions, which other tags and indexes may still need. */
async function deleteTag() {
  return refusal(405, "GHCR cannot delete a tag; delete the package version on GitHub");
}
