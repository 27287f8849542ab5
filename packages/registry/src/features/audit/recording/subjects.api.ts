// The object that each changing route acts on. routes.test.ts checks this table against the route table.

import type { Route } from "../../../management/route.ts";
import { type AuditResourceType, apiBase } from "../../../schema/index.ts";
import {
  configurationState,
  projectScannerState,
  projectState,
  type ReadState,
  repositoryState,
  scannerState,
  scheduleState,
  viaRoute,
} from "./states.api.ts";

export interface Subject {
  readonly resource: AuditResourceType;
  /** If it is absent, the log has the fields of the request as the new values. */
  readonly state: ReadState | undefined;
}

/** These operations log only the events that their handlers write, if any. */
export const unaudited: ReadonlySet<string> = new Set([
  // They change nothing.
  "pingLdap",
  "pingOIDC",
  "PingInstances",
  "pingRegistry",
  "pingScanner",
  "sampanCheckStore",
  "sampanCreateAuthenticatorKey",
  "sampanDryRunReplication",
  "sampanPlanRestore",
  "sampanPostToken",
  "sampanReadBackupBlobs",
  "sampanUserExists",
  // They record the progress of a backup or an import, whose effects have their own entries.
  "sampanEndBackup",
  "sampanRenewBackup",
  "sampanReportBackup",
  "sampanReserveImportedIds",
  "sampanUpdateImportLedger",
]);

const project = "/projects/:project";
const repository = `${project}/repositories/:repository`;
const artifact = `${repository}/artifacts/:reference`;

/** A row applies to its path and to those below it, and the longest path wins. */
const rows: Readonly<Record<string, readonly [AuditResourceType, ReadState?]>> = {
  "/c": ["user"],
  "/configurations": ["configuration", configurationState],
  "/export": ["job"],
  "/imports/robots": ["robot"],
  "/imports/users": ["user"],
  "/jobservice": ["job"],
  "/labels": ["label"],
  "/labels/:label": ["label", viaRoute("GetLabelByID")],
  "/ldap/users": ["user"],
  "/overrides": ["configuration"],
  "/p2p/preheat/instances": ["preheat-instance"],
  "/p2p/preheat/instances/:instance": ["preheat-instance", viaRoute("GetInstance")],
  "/projects": ["project"],
  [project]: ["project", projectState],
  [`${project}/immutabletagrules`]: ["immutable-tag", viaRoute("ListImmuRules")],
  [`${project}/lazy-pull`]: ["job"],
  [`${project}/members`]: ["member"],
  [`${project}/members/:member`]: ["member", viaRoute("getProjectMember")],
  [`${project}/preheat/policies`]: ["preheat-policy"],
  [`${project}/preheat/policies/:policy`]: ["preheat-policy", viaRoute("GetPolicy")],
  [`${project}/scanner`]: ["scanner", projectScannerState],
  [`${project}/signers`]: ["trusted-signer", viaRoute("sampanListProjectSigners")],
  [`${project}/trash`]: ["artifact"],
  [`${project}/vex`]: ["vex-document"],
  [`${project}/webhook/policies`]: ["webhook-policy"],
  [`${project}/webhook/policies/:policy`]: [
    "webhook-policy",
    viaRoute("GetWebhookPolicyOfProject"),
  ],
  [`${project}/withdrawn-trust`]: ["trusted-signer", viaRoute("sampanGetProjectWithdrawnTrust")],
  [repository]: ["repository", repositoryState],
  [`${repository}/artifacts`]: ["artifact"],
  [`${repository}/lazy-pull`]: ["job"],
  [`${repository}/tags`]: ["tag"],
  [`${artifact}/lazy-pull`]: ["job"],
  [`${artifact}/scan`]: ["job"],
  "/quotas/:id": ["quota", viaRoute("getQuota")],
  "/registries": ["registry"],
  "/registries/:registry": ["registry", viaRoute("getRegistry")],
  "/replication/executions": ["replication"],
  "/replication/policies": ["replication-policy"],
  "/replication/policies/:policy": ["replication-policy", viaRoute("getReplicationPolicy")],
  "/reserved-hosts": ["configuration"],
  "/reserved-names": ["configuration"],
  "/restores": ["job"],
  "/retentions": ["retention-policy"],
  "/retentions/:policy": ["retention-policy", viaRoute("getRetention")],
  "/retentions/:policy/executions": ["job"],
  "/robots": ["robot"],
  "/robots/:robot": ["robot", viaRoute("GetRobotByID")],
  "/robots/:robot/workload-identities": ["workload-identity", viaRoute("sampanListWorkloadRules")],
  "/roles": ["role"],
  "/roles/:role": ["role", viaRoute("sampanGetRole")],
  "/scanners": ["scanner"],
  "/scanners/:scanner": ["scanner", scannerState],
  "/system/CVEAllowlist": ["cve-allowlist", viaRoute("getSystemCVEAllowlist")],
  "/system/advisories": ["job"],
  "/system/backups": ["backup"],
  "/system/clock": ["configuration"],
  "/system/gc": ["job"],
  "/system/gc/schedule": ["schedule", scheduleState("getGCSchedule")],
  "/system/health/mutes": ["health-mute"],
  "/system/imported-content": ["artifact"],
  "/system/keys": ["key"],
  "/system/oidc": ["user"],
  "/system/policies/defaults": ["system-policy", viaRoute("sampanGetPolicyDefaults")],
  "/system/policies/minimums": ["system-policy", viaRoute("sampanGetPolicyMinimums")],
  "/system/purgeaudit": ["job"],
  "/system/purgeaudit/schedule": ["schedule", scheduleState("getPurgeSchedule")],
  "/system/scanAll": ["job"],
  "/system/scanAll/schedule": ["schedule", scheduleState("getScanAllSchedule")],
  "/system/signers": ["trusted-signer", viaRoute("sampanListSystemSigners")],
  "/system/store": ["job"],
  "/system/webhook/policies": ["webhook-policy"],
  "/system/webhook/policies/:policy": ["webhook-policy", viaRoute("sampanGetSystemWebhook")],
  "/system/withdrawn-trust": ["trusted-signer", viaRoute("sampanGetSystemWithdrawnTrust")],
  "/trash/projects": ["project"],
  "/usergroups": ["user-group"],
  "/usergroups/:group": ["user-group", viaRoute("getUserGroup")],
  "/users": ["user"],
  "/users/:user": ["user", viaRoute("getUser")],
  "/users/:user/robots": ["robot"],
  "/users/:user/tokens": ["access-token", viaRoute("sampanListAccessTokens")],
  "/users/current/tokens": ["access-token", viaRoute("sampanListOwnAccessTokens")],
};

export function findSubject({ path }: Pick<Route, "path">): Subject | null {
  for (const parts = path.replace(apiBase, "").split("/"); parts.length > 1; parts.pop()) {
    const row = rows[parts.join("/")];
    if (row !== undefined) return { resource: row[0], state: row[1] };
  }
  return null;
}
