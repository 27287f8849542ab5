// Logins against an LDAP directory, and the routes that test and search it.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createUseDirectory } from "./access.job.ts";
import { ldapRoutes } from "./ldap.api.ts";
import { createLdapProvider } from "./provider.job.ts";

export function createLdapFeature(env: Env, deps: { readonly store: Store }): Feature {
  const useDirectory = createUseDirectory(env, deps);
  return {
    routes: withDeps(useDirectory, ldapRoutes),
    loginProvider: createLdapProvider(useDirectory),
  };
}
