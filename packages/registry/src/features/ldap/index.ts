// Logins against an LDAP directory, and the routes that test and search it.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createUseDirectory } from "./access.ts";
import { ldapRoutes } from "./ldap.api.ts";
import { createLdapProvider } from "./provider.ts";

export function createLdapFeature(env: Env, deps: { readonly store: Store }): Feature {
  const useDirectory = createUseDirectory(env, deps);
  return {
    routes: withDeps(useDirectory, ldapRoutes),
    loginProvider: createLdapProvider(useDirectory),
  };
}
