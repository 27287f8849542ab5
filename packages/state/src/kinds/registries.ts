// Remote registries.

import { changeRegistryDraft, checkRegistryDraft, newRegistryDraft } from "@sampan/registry/checks";
import { list } from "../api.ts";
import type { Registry } from "../document/document.ts";
import { Secret } from "../document/secret.ts";
import { byName, collection, errorOf, type Kind } from "./kind.ts";

/** POST reads the login from `credential`, and PUT from the top level. */
function bodyOf(value: Registry) {
  const { name, url, type = "docker-registry", description = "", insecure = false } = value;
  const login = { access_key: value.username ?? "", access_secret: value.password?.value };
  return {
    name,
    url,
    type,
    description,
    insecure,
    ca_certificate: value.ca_certificate ?? "",
    client_certificate: value.client_certificate ?? "",
    client_key: value.client_key?.value,
    credential: login,
    ...login,
  };
}

export const registry: Kind<Registry> = {
  name: "registry",
  at: ["registries"],
  key: byName,
  secretBindings: { password: ["url", "username"], client_key: ["url", "client_certificate"] },
  check(value, { before }) {
    if (before !== undefined && before.type !== value.type)
      return `type is ${bodyOf(before).type}, and cannot be changed`;
    if (!value.username !== !value.password) return "username and password need each other";
    if (!value.client_certificate !== !value.client_key)
      return "client_certificate and client_key need each other";
    const body = bodyOf(value);
    // The secrets that only the server has cannot be checked here.
    if (value.password) body.access_secret ??= "stored";
    if (body.client_key === undefined) body.client_certificate = "";
    return errorOf(checkRegistryDraft(changeRegistryDraft(newRegistryDraft(body.type), body)));
  },
  async read(scope) {
    return (await list(scope.api, "GET /registries")).map((each) => {
      const { id, name, description, type, url, insecure, ca_certificate, client_certificate } =
        each;
      const { access_key: username, access_secret, type: login } = each.credential ?? {};
      if (access_secret && (!username || (login || "basic") !== "basic")) {
        scope.note(name, "its credential is not a user name and password, the only supported type");
      }
      const password = username ? Secret.placeholder("registry", name, "password") : undefined;
      const client_key = client_certificate
        ? Secret.placeholder("registry", name, "client-key")
        : undefined;
      const tls = { insecure, ca_certificate, client_certificate, client_key };
      return { id, value: { name, description, type, url, username, password, ...tls } };
    });
  },
  ...collection("POST /registries", bodyOf),
};
