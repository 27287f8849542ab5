// Harbor's API for purging the audit log, which runs purge-audit-log.job.ts.

import { err, ok, type Result } from "@sampan/env";
import { systemJobRoutes } from "../../access/index.ts";
import { type Attributes, purgeAuditLog } from "../../base/index.ts";

export const purgeAuditRoutes = systemJobRoutes({
  kind: purgeAuditLog,
  path: "/api/v2.0/system/purgeaudit",
  resource: "purge-audit",
  operations: {
    schedule: "getPurgeSchedule",
    create: "createPurgeSchedule",
    update: "updatePurgeSchedule",
    history: "getPurgeHistory",
    get: "getPurgeJob",
    stop: "stopPurge",
    log: "getPurgeJobLog",
  },
  parse: parseParameters,
});

const hoursMax = 240_000;
const typesCharsMax = 4_096;

function parseParameters(parameters: Attributes): Result<Attributes, string> {
  const hours = parameters["audit_retention_hour"];
  const types = parameters["include_event_types"];
  if (typeof hours !== "number" || !Number.isInteger(hours) || hours > hoursMax) {
    return err(`audit_retention_hour must be an integer of at most ${hoursMax}`);
  }
  if (typeof types !== "string" || types.length > typesCharsMax) {
    return err(
      "include_event_types must be a comma-separated list of event types, such as create_artifact",
    );
  }
  return ok({
    audit_retention_hour: hours,
    include_event_types: types,
    dry_run: parameters["dry_run"] === true,
  });
}
