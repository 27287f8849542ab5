// The features of the access area.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { createAccessReportFeature } from "../access-report/index.ts";
import { createAccountImportFeature } from "../account-import/index.ts";
import { createGroupsFeature } from "../groups/index.ts";
import { createLdapFeature } from "../ldap/index.ts";
import { createLoginsFeature } from "../logins/index.ts";
import { createMembersFeature } from "../members/index.ts";
import { createOidcFeature } from "../oidc/index.ts";
import { createRobotsFeature } from "../robots/index.ts";
import { createRolesFeature } from "../roles/index.ts";
import { createSecondFactorFeature } from "../second-factor/index.ts";
import { createUsersFeature } from "../users/index.ts";
import { createWorkloadIdentityFeature } from "../workload-identity/index.ts";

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
