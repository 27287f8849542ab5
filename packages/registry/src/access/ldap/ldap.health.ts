// Checks the directory while it is the source of logins.

import type { HealthCheck } from "@sampan/env/health";
import {
  type CheckDeps,
  type Configuration,
  noResponse,
  probe,
  readConfiguration,
  withSnapshot,
} from "../../base/index.ts";
import { readConfigurationSecret } from "../keys/configuration-secrets.ts";
import type { UseDirectory } from "./access.ts";
import { SearchAccountError } from "./settings.core.ts";

/** A refused password is not sent again for this long, so that the check does not lock the account. */
const refusedMs = 3_600_000;
const refusal = "it refused the search account";

interface Deps extends CheckDeps {
  readonly useDirectory: UseDirectory;
  /** The last login that the directory refused. The time is monotonic. */
  readonly refused: { login: string; untilMs: number };
}

export const ldapUnreachable: HealthCheck<Deps> = {
  name: "ldap-unreachable",
  title: "The LDAP directory is unavailable",
  severity: "error",
  description:
    "No server of the directory in use is reachable and accepts the search account. " +
    "No response within 3 s is a warning.",
  remedy: "`sampan ldap ping`, then start the directory or correct its settings.",
  isLocal: true,
  async run(deps) {
    const configuration = await withSnapshot(deps.store, readConfiguration);
    if (configuration.auth_mode !== "ldap_auth") return [];
    const fault = await probe(deps.env, () => findFault(deps, configuration));
    if (fault === null) return [];
    return [
      {
        object: "LDAP directory",
        severity: fault === noResponse ? "warning" : "error",
        message: `The directory is not available for logins: ${fault}.`,
        remedy:
          fault === refusal
            ? "Run `sampan config set-secret ldap_search_password`. " +
              "The same password is checked again only after an hour."
            : "Start it, or run `sampan config set ldap_url URL`. Test it with `sampan ldap ping`.",
        page: "/admin/authentication",
      },
    ];
  },
};

async function findFault(
  { env, store, useDirectory, refused }: Deps,
  configuration: Configuration,
): Promise<string | null> {
  const password = await readConfigurationSecret(store, configuration, "ldap_search_password");
  const login = JSON.stringify([configuration.ldap_url, configuration.ldap_search_dn, password]);
  if (login === refused.login && env.clock.monotonic() < refused.untilMs) return refusal;
  const bound = await useDirectory(configuration, async () => null, password);
  if (bound.ok) return null;
  if (!(bound.error instanceof SearchAccountError)) return bound.error.message;
  refused.login = login;
  refused.untilMs = env.clock.monotonic() + refusedMs;
  return refusal;
}
