// The features of the access area.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { createAccessReportFeature } from "./access-report/feature.ts";
import { createAccountImportFeature } from "./account-import/feature.ts";
import type { Feature } from "./api/feature.ts";
import { createGroupsFeature } from "./groups/feature.ts";
import { createLdapFeature } from "./ldap/feature.ts";
import { createLoginsFeature } from "./logins/feature.ts";
import { createMembersFeature } from "./members/feature.ts";
import { createOidcFeature } from "./oidc/feature.ts";
import { createRobotsFeature } from "./robots/feature.ts";
import { createRolesFeature } from "./roles/feature.ts";
import { createSecondFactorFeature } from "./second-factor/feature.ts";
import { createUsersFeature } from "./users/feature.ts";
import { createWorkloadIdentityFeature } from "./workload-identity/feature.ts";

export function createAccessFeatures(env: Env, deps: { readonly store: Store }): Feature[] {
  return [
    createLoginsFeature(),
    createSecondFactorFeature(env, deps),
    createOidcFeature(env, deps),
    createLdapFeature(env, deps),
    createUsersFeature(),
    createMembersFeature(),
    createRolesFeature(),
    createGroupsFeature(deps),
    createRobotsFeature(env, deps),
    createWorkloadIdentityFeature(),
    createAccessReportFeature(),
    createAccountImportFeature(),
  ];
}
