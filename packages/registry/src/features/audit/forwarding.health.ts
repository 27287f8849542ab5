// Checks that the audit log reaches the syslog server.

import type { HealthCheck } from "@sampan/env/health";
import { readHead } from "../../events/log.ts";
import type { CheckDeps, FindStalls } from "../../meta/health.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { findForwarded } from "./forwarding.store.ts";

export const auditForwardingStuck: HealthCheck<CheckDeps & { readonly findStalls: FindStalls }> = {
  name: "audit-forwarding-stuck",
  severity: "error",
  description: "Audit entries are waiting, and the syslog server has accepted none for 5 minutes.",
  remedy: "Start the syslog server, or correct `audit_log_forward_endpoint`.",
  isLocal: true,
  async run({ store, findStalls }) {
    const [head, sent] = await withSnapshot(store, (reader) =>
      Promise.all([readHead(reader), findForwarded(reader)]),
    );
    const isBehind = sent !== null && sent < head.seq;
    return findStalls(new Map(isBehind ? [["syslog", sent]] : [])).map((stall) => ({
      ...stall,
      message: `The audit entries after number ${sent} have not reached the syslog server.`,
      remedy: "Start the server, or run `sampan config set audit_log_forward_endpoint HOST:PORT`.",
      page: "/admin/settings",
    }));
  },
};
