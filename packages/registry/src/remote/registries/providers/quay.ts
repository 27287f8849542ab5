// Quay. Its token service knows only repository scopes with `pull` and `push`, so the catalog is
// read without a scope and manifests are deleted with `push`.

import { type Env, ok } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import type { Credentials } from "@sampan/oci/remote";
import { namespacesOf } from "../name-filter.core.ts";
import {
  arrayIn,
  bearer,
  fieldOf,
  listEach,
  namesIn,
  openTokenApi,
  openVendorApi,
  type Provider,
  type ProviderDeps,
  refusal,
  type Signal,
  textIn,
} from "./provider.ts";

export function createQuayProvider(env: Env, deps: ProviderDeps): Provider {
  const { credentials, oauthToken } = readLogin(deps.credentials);
  const registry = openTokenApi(env, { ...deps, credentials });
  const api = openVendorApi(env, deps, bearer(oauthToken));

  function listNamespace(namespace: string, signal: Signal) {
    const path = `/api/v1/repository?public=true&namespace=${encodeURIComponent(namespace)}`;
    return api.list({
      path,
      signal,
      items: (page) => namesIn(fieldOf(page, "repositories")).map((name) => `${namespace}/${name}`),
      next(page) {
        const token = textIn(fieldOf(page, "next_page") ?? "");
        return token === "" ? null : `${path}&next_page=${encodeURIComponent(token)}`;
      },
    });
  }

  async function listCatalog(signal: Signal) {
    // The catalog answers an anonymous request with an empty list, so log in first.
    const login = await registry.call({ method: "HEAD", path: "/v2/", signal });
    if (!login.ok) return login;
    const items = (page: unknown) => arrayIn(fieldOf(page, "repositories")).map(textIn);
    return registry.list({ path: "/v2/_catalog", signal, items });
  }

  return {
    credentials,
    hasDeleteAction: false,
    // The catalog has the account's own repositories, and the API a namespace's public ones.
    async listRepositories(parents, signal) {
      const namespaces = namespacesOf(parents);
      if (namespaces === null && credentials === null) {
        return refusal(
          400,
          "without a login, the name filter must start with a Quay namespace, such as coreos/*",
        );
      }
      const own = credentials === null ? ok([]) : await listCatalog(signal);
      if (!own.ok) return own;
      const open = await listEach(namespaces ?? [], (name) => listNamespace(name, signal));
      if (open.ok) return ok([...own.value, ...open.value]);
      // A Quay without anonymous access has no public repositories to add.
      return credentials !== null && open.error.code === "unauthorized" ? own : open;
    },
    deleteTag: ({ standard }) => standard(),
  };
}

/** Harbor's clients send a Quay login as a JSON document in the secret. */
function readLogin(stored: Credentials | null): {
  readonly credentials: Credentials | null;
  readonly oauthToken?: string;
} {
  const json = tryParseJsonObject(stored?.password ?? "");
  const username = fieldOf(json, "account_name");
  const password = fieldOf(json, "docker_cli_password");
  if (typeof username !== "string" || typeof password !== "string") return { credentials: stored };
  const oauthToken = fieldOf(json, "oauth2_token");
  const hasToken = typeof oauthToken === "string" && oauthToken !== "";
  return { credentials: { username, password }, ...(hasToken ? { oauthToken } : {}) };
}
