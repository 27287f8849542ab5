// Harbor and Sampan. Only administrators may read Harbor's catalog, a push needs an existing
// project, and Harbor deletes tags only through its management API.

import { type Env, ok } from "@sampan/env";
import type { JsonApi } from "@sampan/oci/remote";
import { namespacesOf } from "../name-filter.core.ts";
import {
  type ArtifactDetail,
  arrayIn,
  basic,
  fieldOf,
  isUnsupported,
  listEach,
  namesIn,
  openVendorApi,
  type Provider,
  type ProviderDeps,
  type Signal,
  textIn,
  timeIn,
} from "./provider.ts";

const projects = "/api/v2.0/projects";
/** Harbor's largest page. */
export const page = "page_size=100";
/** A project is not checked again for this long, which saves one request per image in a burst. */
const projectCheckedMs = 2_000;

export function openHarborApi(env: Env, deps: ProviderDeps): JsonApi {
  return openVendorApi(env, deps, basic(deps.credentials));
}

export function createHarborProvider(env: Env, deps: ProviderDeps): Provider {
  const api = openHarborApi(env, deps);
  const listNames = (path: string, signal: Signal) => api.list({ path, signal, items: namesIn });
  let checked = { project: "", until: 0 };

  return {
    async listRepositories(parents, signal) {
      const named = namespacesOf(parents);
      const found = named === null ? await listNames(`${projects}?${page}`, signal) : ok(named);
      if (!found.ok) return found;
      return listEach(found.value, (project) =>
        listNames(`${projects}/${encodeURIComponent(project)}/repositories?${page}`, signal),
      );
    },

    listDetails(name, signal) {
      const path = `${repositoryPath(name)}/artifacts?with_tag=true&with_label=true&${page}`;
      return api.list({ path, signal, items: detailsIn });
    },

    listLabels: (signal) => listNames(`/api/v2.0/labels?scope=g&${page}`, signal),

    harborApi: api,

    async prepareRepository(name, signal, settings) {
      const [project = ""] = name.split("/");
      if (checked.project === project && env.clock.monotonic() < checked.until) return ok(null);
      const path = `${projects}?project_name=${project}`;
      const found = await api.call({ method: "HEAD", path, signal });
      // After any other refusal, the push itself reports what is wrong.
      if (!found.ok && found.error.code === "not-found") {
        const body = {
          use_defaults: "settings",
          project_name: project,
          ...settings,
          metadata: { ...settings?.metadata, public: "false" },
        };
        const created = await api.call({ method: "POST", path: projects, body, signal });
        if (!created.ok && created.error.status !== 409) return created;
      }
      checked = { project, until: env.clock.monotonic() + projectCheckedMs };
      return ok(null);
    },

    async deleteTag({ name, tag, signal, standard }) {
      const deleted = await standard();
      if (!isUnsupported(deleted)) return deleted;
      const path = `${repositoryPath(name)}/artifacts/${tag}/tags/${tag}`;
      return api.call({ method: "DELETE", path, signal });
    },
  };
}

/** Harbor requires the slashes of a repository name to be encoded twice. */
export function repositoryPath(name: string): string {
  const [project, ...rest] = name.split("/");
  return `${projects}/${project}/repositories/${rest.join("%252F")}`;
}

/** The list has neither accessories nor the untagged children of indexes. */
function detailsIn(artifacts: unknown): ArtifactDetail[] {
  return arrayIn(artifacts).flatMap((artifact): ArtifactDetail[] => {
    const labels = namesIn(fieldOf(artifact, "labels") ?? null);
    const digest = textIn(fieldOf(artifact, "digest") ?? "");
    const pushedMs = timeIn(fieldOf(artifact, "push_time"));
    const tags = arrayIn(fieldOf(artifact, "tags") ?? null).map((tag) => ({
      tag: textIn(fieldOf(tag, "name")),
      pushedMs: timeIn(fieldOf(tag, "push_time")) ?? pushedMs,
    }));
    return (tags.length === 0 ? [{ tag: null, pushedMs }] : tags).map((each) => ({
      ...each,
      digest,
      labels,
    }));
  });
}
