// Logins against an LDAP directory, and the routes that test and search it.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../api/feature.ts";
import { withDeps } from "../api/route.ts";
import { createUseDirectory } from "./access.ts";
import { ldapRoutes } from "./ldap.api.ts";
import { ldapUnreachable } from "./ldap.health.ts";
import { createLdapProvider } from "./provider.ts";

export function createLdapFeature(env: Env, deps: { readonly store: Store }): Feature {
  const useDirectory = createUseDirectory(env, deps);
  const refused = { login: "", untilMs: 0 };
  return {
    routes: withDeps(useDirectory, ldapRoutes),
    healthChecks: bindChecks({ env, store: deps.store, useDirectory, refused }, [ldapUnreachable]),
    loginProvider: createLdapProvider(useDirectory),
  };
}
