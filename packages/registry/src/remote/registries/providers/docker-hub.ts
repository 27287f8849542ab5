// Docker Hub. It has no catalog and does not delete through /v2/; hub.docker.com does both, with a
// token of its own.

import { type Env, ok } from "@sampan/env";
import { namespacesOf } from "../name-filter.core.ts";
import { dockerHubUrl } from "../registry-type.core.ts";
import {
  type Answer,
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
  type Signal,
  textIn,
} from "./provider.ts";

/** Tokens expire after 10 minutes. */
const tokenUsedMs = 8 * 60_000;

export function createDockerHubProvider(env: Env, deps: ProviderDeps): Provider {
  const { credentials } = deps;
  const hub = { ...deps, origin: new URL(dockerHubUrl) };
  const anonymous = openVendorApi(env, hub, bearer(undefined));
  let token = { header: "", until: Number.NEGATIVE_INFINITY };

  const api = openVendorApi(env, hub, async (signal) => {
    if (credentials === null) return ok(null);
    if (env.clock.monotonic() < token.until) return ok(token.header);
    const body = { identifier: credentials.username, secret: credentials.password };
    const login = await anonymous.call({ method: "POST", path: "/v2/auth/token", body, signal });
    if (!login.ok) return login;
    const header = `Bearer ${textIn(fieldOf(login.value, "access_token"))}`;
    token = { header, until: env.clock.monotonic() + tokenUsedMs };
    return ok(header);
  });

  async function listOwnNamespaces(signal: Signal): Answer<string[]> {
    if (credentials === null) {
      return refusal(
        400,
        "without a login, the name filter must start with a Docker Hub namespace, such as library/*",
      );
    }
    const items = (page: unknown) => arrayIn(fieldOf(page, "namespaces")).map(textIn);
    return api.list({ path: "/v2/repositories/namespaces", signal, items });
  }

  return {
    async listRepositories(parents, signal) {
      const named = namespacesOf(parents);
      const namespaces = named === null ? await listOwnNamespaces(signal) : ok(named);
      if (!namespaces.ok) return namespaces;
      return listEach(namespaces.value, (namespace) =>
        api.list({
          path: `/v2/namespaces/${encodeURIComponent(namespace)}/repositories?page_size=100`,
          signal,
          items: (page) => namesIn(fieldOf(page, "results")).map((name) => `${namespace}/${name}`),
          next: (page) => textIn(fieldOf(page, "next") ?? "") || null,
        }),
      );
    },
    listDetails(name, signal) {
      const [namespace, ...rest] = name.split("/");
      return api.list({
        path: `/v2/namespaces/${namespace}/repositories/${rest.join("/")}/tags?page_size=100`,
        signal,
        items: (page) =>
          arrayIn(fieldOf(page, "results")).flatMap((tag) =>
            detailsOf(
              fieldOf(tag, "digest"),
              [fieldOf(tag, "name")],
              fieldOf(tag, "tag_last_pushed"),
            ),
          ),
        next: (page) => textIn(fieldOf(page, "next") ?? "") || null,
      });
    },
    deleteTag: ({ name, tag, signal }) =>
      api.call({ method: "DELETE", path: `/v2/repositories/${name}/tags/${tag}/`, signal }),
  };
}
