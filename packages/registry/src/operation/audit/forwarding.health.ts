// Checks that the audit log reaches the syslog server.

import type { LoopFinding } from "../../base/index.ts";

export const auditForwardingStuck: LoopFinding = {
  name: "audit-forwarding-stuck",
  title: "Audit forwarding is stuck",
  severity: "error",
  description: "Audit entries are waiting, and the syslog server has accepted none for 5 minutes.",
  remedy: "Start the syslog server, or correct `audit_log_forward_endpoint`.",
  problem: {
    object: "syslog",
    message: "The latest audit entries have not reached the syslog server.",
    remedy: "Start the server, or run `sampan config set audit_log_forward_endpoint HOST:PORT`.",
    page: "/admin/settings",
  },
};
