// Checks that pulls do not fill the metadata store unnoticed.

import type { HealthCheck } from "@sampan/env/health";
import { readHead } from "../../events/log.ts";
import { eventTermRange } from "../../events/tables.ts";
import type { CheckDeps } from "../../meta/health.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { readPullRetention } from "./pull-retention.ts";

export const auditPullsUnlimited: HealthCheck<CheckDeps> = {
  name: "audit-pulls-unlimited",
  page: "/admin/audit-log/purge",
  title: "Pulls are never purged from the audit log",
  severity: "warning",
  description: "The audit log has pulls, and no setting or schedule says how long they stay.",
  remedy: "Run `sampan config set audit_pull_retention 90d`, or set it to `forever`.",
  run: ({ store }) =>
    withSnapshot(store, async (reader) => {
      const [keptMs, head] = await Promise.all([readPullRetention(reader), readHead(reader)]);
      if (keptMs !== null || head.seq === 0) return [];
      const pulls = eventTermRange(
        { kind: "operation", word: "pull" },
        { first: 1, last: head.seq },
      );
      if ((await reader.scan(pulls, { limit: 1, keysOnly: true })).length === 0) return [];
      const message =
        "Pulls are never purged from the audit log, so the metadata store keeps growing.";
      return [{ object: "audit_pull_retention", message, remedy: auditPullsUnlimited.remedy }];
    }),
};
