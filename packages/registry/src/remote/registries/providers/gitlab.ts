// GitLab's container registry. Repositories are listed and tags are deleted through GitLab's REST
// API. It is on the host of the token service, which receives the same token at every login.

import { type Env, IoError, ok } from "@sampan/env";
import { type JsonApi, parseChallenges } from "@sampan/oci/remote";
import {
  type Answer,
  arrayIn,
  bearer,
  fieldOf,
  listEach,
  openVendorApi,
  type Provider,
  type ProviderDeps,
  refusal,
  type Signal,
  textIn,
} from "./provider.ts";

interface Repository {
  readonly name: string;
  /** Its path in the API. */
  readonly path: string;
}

export function createGitlabProvider(env: Env, deps: ProviderDeps): Provider {
  let api: JsonApi | undefined;

  async function openApi(signal: Signal): Promise<JsonApi> {
    if (api !== undefined) return api;
    const origin = await findGitlab(deps, signal);
    api = openVendorApi(env, { ...deps, origin }, bearer(deps.credentials?.password));
    return api;
  }

  async function listOf(owner: "projects" | "groups", id: string, signal: Signal) {
    const path = `/api/v4/${owner}/${encodeURIComponent(id)}/registry/repositories?per_page=100`;
    return (await openApi(signal)).list({ path, signal, items: repositoriesIn });
  }

  /** Lists the nearest project or group at or above `path`, or else the account's projects. */
  async function listNear(path: string, signal: Signal): Answer<Repository[]> {
    for (
      let parts = path === "" ? [] : path.split("/");
      parts.length > 0;
      parts = parts.slice(0, -1)
    ) {
      for (const owner of ["projects", "groups"] as const) {
        const listed = await listOf(owner, parts.join("/"), signal);
        if (listed.ok || listed.error.code !== "not-found") return listed;
      }
    }
    if (deps.credentials === null) {
      return refusal(
        400,
        "without a login, the name filter must start with a public GitLab group or project",
      );
    }
    const projects = await (await openApi(signal)).list({
      path: "/api/v4/projects?membership=true&per_page=100",
      signal,
      items: (page) =>
        arrayIn(page)
          .filter((project) => fieldOf(project, "container_registry_enabled") !== false)
          .map((project) => textIn(fieldOf(project, "id"))),
    });
    return projects.ok
      ? listEach(projects.value, (id) => listOf("projects", id, signal))
      : projects;
  }

  return {
    async listRepositories(parents, signal) {
      const listed = await listEach(parents, (parent) => listNear(parent, signal));
      return listed.ok ? ok(listed.value.map(({ name }) => name)) : listed;
    },
    async deleteTag({ name, tag, signal }) {
      const listed = await listNear(name, signal);
      if (!listed.ok) return listed;
      const repository = listed.value.find((found) => found.name === name);
      if (repository === undefined) return refusal(404, `GitLab has no repository ${name}`);
      const path = `${repository.path}/tags/${tag}`;
      return (await openApi(signal)).call({ method: "DELETE", path, signal });
    },
  };
}

/** Returns the origin of the token service that the registry's challenge names. */
async function findGitlab({ http, origin }: ProviderDeps, signal: Signal): Promise<URL> {
  const url = new URL("/v2/", origin);
  const response = await http.send({
    method: "GET",
    url,
    headers: {},
    repeatable: true,
    ...(signal && { signal }),
  });
  response.discard();
  if (response.status >= 500)
    throw new IoError("server-error", `GET ${url} returned ${response.status}`);
  const challenges = parseChallenges(response.header("www-authenticate") ?? "");
  const realm = challenges.find(({ scheme }) => scheme === "bearer")?.parameters.get("realm");
  const gitlab = URL.parse(realm ?? "");
  if (gitlab === null || !["https:", origin.protocol].includes(gitlab.protocol)) {
    throw new IoError("protocol", `${origin.origin} does not name a secure GitLab token service`);
  }
  return new URL(gitlab.origin);
}

function repositoriesIn(page: unknown): Repository[] {
  return arrayIn(page).map((item) => {
    const id = (name: string) => encodeURIComponent(textIn(fieldOf(item, name)));
    return {
      name: textIn(fieldOf(item, "path")).toLowerCase(),
      path: `/api/v4/projects/${id("project_id")}/registry/repositories/${id("id")}`,
    };
  });
}
