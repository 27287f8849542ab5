// Puts the secrets with which Harbor calls other services into the document. Those of webhooks are
// already there, because Harbor's API returns them.

import type { Document, PreheatInstance } from "../../document/document.ts";
import { Secret } from "../../document/secret.ts";
import type { Finding } from "../finding.ts";
import type { Row } from "./queries.ts";
import type { Accounts } from "./read.ts";
import { lacksSecret } from "./write.ts";

/** A secret that cannot be read keeps its placeholder, and is reported. */
export function withSecrets(
  given: Document,
  accounts: Accounts,
): { readonly document: Document; readonly findings: Finding[] } {
  const findings: Finding[] = [];
  function fill<Item extends object>(
    item: Item,
    field: keyof Item,
    [kind, name]: readonly [Row["kind"], string],
    convert = (stored: string): string | null => stored,
  ): Item {
    const { [field]: secret, ...rest } = item;
    if (!(secret instanceof Secret) || secret.value !== undefined) return item;
    const row = accounts.database?.find(kind, name);
    const value = row?.value && convert(row.value);
    if (value) return { ...item, [field]: new Secret(secret.source).fill(value) };
    // Harbor has no secret either, as with a public OIDC client.
    const isUnset = kind === "setting" && accounts.database !== null && row === undefined;
    if (value === "" || isUnset) return rest as Item;
    const names = field === "ldap_search_password" ? "it and ldap_search_dn" : "it";
    const remedy = `set ${names} in Sampan, and import again`;
    findings.push(lacksSecret(`${kind} ${name}`, accounts, remedy));
    return item;
  }

  const document = { ...given };
  for (const name of ["ldap_search_password", "oidc_client_secret"] as const) {
    document.settings &&= fill(document.settings, name, ["setting", name]);
  }
  document.registries &&= document.registries.map((registry) =>
    fill(registry, "password", ["registry", registry.name]),
  );
  document.scanners &&= document.scanners.map((scanner) =>
    fill(scanner, "credential", ["scanner", scanner.name]),
  );
  document.preheat_instances &&= document.preheat_instances.map((instance) =>
    fill(instance, "credential", ["preheat instance", instance.name], (json) =>
      preheatCredential(instance, json),
    ),
  );
  return { document, findings };
}

/** Harbor stores a map: of named fields, or else of a user or a header to its secret. */
function preheatCredential({ auth }: PreheatInstance, json: string): string | null {
  try {
    const fields = JSON.parse(json);
    if (auth === "oauth") return fields.token ?? null;
    if (auth === "basic" && "password" in fields) return `${fields.username}:${fields.password}`;
    return Object.entries(fields)[0]?.join(":") ?? null;
  } catch {
    return null;
  }
}
