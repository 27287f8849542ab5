// The management API's schemas and types, the only part of the registry that the command line and
// the portal may import. They are plain JSON Schema (draft 7, which Fastify validates). typebox
// derives the types at compile time only, so it is never loaded. Names and fields are Harbor's.

export * from "./access-token.ts";
export * from "./account-import.ts";
export * from "./advisory.ts";
export * from "./allowlist.ts";
export * from "./allowlist-text.ts";
export { type ApiErrors, apiBase, arrayOf, errorsSchema } from "./api.ts";
export * from "./artifact.ts";
export * from "./artifact-extras.ts";
export * from "./backup.ts";
export * from "./configuration.ts";
export * from "./event.ts";
export * from "./group.ts";
export * from "./immutable.ts";
export * from "./import-ledger.ts";
export * from "./imported-content.ts";
export * from "./infrastructure.ts";
export * from "./job.ts";
export * from "./label.ts";
export * from "./ldap.ts";
export * from "./member.ts";
export * from "./oidc.ts";
export * from "./overview.ts";
export * from "./preheat.ts";
export * from "./preheat-settings.ts";
export * from "./project.ts";
export * from "./quota.ts";
export * from "./registry.ts";
export * from "./replication.ts";
export * from "./restore.ts";
export * from "./retention.ts";
export * from "./retention-rule.ts";
export * from "./robot.ts";
export * from "./rule-matches.ts";
export * from "./sbom.ts";
export * from "./scan.ts";
export * from "./scanner.ts";
export * from "./security-hub.ts";
export * from "./session.ts";
export * from "./storage.ts";
export * from "./system.ts";
export * from "./token.ts";
export * from "./trust.ts";
export * from "./user.ts";
export * from "./webhook.ts";
export * from "./workload-identity.ts";
