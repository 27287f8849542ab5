// Every file of this area that declares a table. operation/tables.test.ts fails if one is missing.

export * as groupsGroupRecords from "./groups/group-records.store.ts";
export * as keysRings from "./keys/rings.store.ts";
export * as loginsAccessTokens from "./logins/access-tokens.store.ts";
export * as loginsSessions from "./logins/sessions.store.ts";
export * as members from "./members/tables.store.ts";
export * as oidcGrants from "./oidc/grants.store.ts";
export * as keptRobots from "./robots/kept-robots.store.ts";
export * as robots from "./robots/tables.store.ts";
export * as rolesRoleRecords from "./roles/role-records.store.ts";
export * as secondFactorRefusals from "./second-factor/refusals.store.ts";
export * as users from "./users/tables.store.ts";
export * as workloadIdentity from "./workload-identity/tables.store.ts";
