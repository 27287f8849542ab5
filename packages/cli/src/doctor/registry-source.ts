// The health of a registry: its own findings, and those that only a client can see.

import { statusOf } from "@sampan/env/health";
import type { ApiHealthFinding, ApiHealthMute } from "@sampan/registry/schema";
import { probeTimeoutMs } from "../admin/client/probe.ts";
import type { ServerClient } from "../admin/client/server-client.ts";
import { CommandFailure } from "../failure.ts";
import { checkBodyLimit, checkTokenFlow } from "./client-checks.ts";
import { findFailingRequests, findingOf, findOutage } from "./outage.ts";
import { proxyAuthorization, proxyBodyLimit, tokenFlowChecks } from "./proxy.health.ts";
import { loginRejected, serverNotReady, serverUnreachable } from "./server.health.ts";
import { requestReport } from "./server-report.ts";
import { apiFindingOf, type DoctorReport, type HealthSource } from "./source.ts";

export function createRegistrySource(server: ServerClient): HealthSource {
  return {
    name: server.url,
    report: () => examine(server),
    mute: async (request) =>
      void (await server.demand("POST /system/health/mutes", { body: request })),
    unmute: async (target) =>
      void (await server.demand("DELETE /system/health/mutes", { query: target })),
    async bundle() {
      const options = { timeoutMs: probeTimeoutMs };
      const { body } = await server.demand("GET /system/health/bundle", options);
      if (typeof body === "object" && body !== null) return body;
      throw new CommandFailure(`the response of ${server.url} is not a bundle`);
    },
  };
}

async function examine(server: ServerClient): Promise<DoctorReport> {
  const { url } = server;
  const stop = new AbortController();
  const requested = requestReport(server, stop);
  const [outage, failing, ...found] = await Promise.all([
    findOutage(url),
    findFailingRequests(url),
    checkTokenFlow(url),
    checkBodyLimit(url),
  ]);
  if (outage?.isPartial === false) stop.abort();
  const own = await requested;
  if (outage?.isPartial === false && !own.ok) {
    const findings = [outage.finding, ...failing];
    const checks = [...new Set(findings.map(({ check }) => check))];
    const skipped = ["everything else, until this is fixed."];
    return { status: "error", findings, mutes: [], checks, skipped };
  }

  const mutes = own.ok ? own.value.mutes : [];
  const findings = found.flat().map((finding) => withMute(apiFindingOf(finding), mutes));
  const checks = [
    serverUnreachable,
    serverNotReady,
    loginRejected,
    ...tokenFlowChecks,
    proxyBodyLimit,
  ].map(({ name }) => name);
  const skipped: string[] = [];
  if (own.ok) {
    findings.push(...own.value.findings);
    checks.push(...own.value.checks);
  } else if (findings.some(({ check }) => check === proxyAuthorization.name)) {
    skipped.push("the server's own checks (they need a login).");
  } else {
    const { code, reason } = own.error;
    skipped.push(`the server's own checks (${reason}).`);
    if (code !== "not-offered" && outage === null) {
      const cause = code === "failed" ? serverNotReady : loginRejected;
      findings.push(findingOf(cause, url, `Cannot read the server's findings: ${reason}.`));
    }
  }
  if (!own.ok) findings.push(...failing);
  // The server's own finding about an outage has the cause, and can be muted.
  const isExplained = findings.some(({ check }) =>
    ["database-unreachable", "blob-store-unreachable", "store-not-ready"].includes(check),
  );
  if (outage !== null && !isExplained) findings.unshift(outage.finding);
  findings.sort((a, b) => a.severity.localeCompare(b.severity, "en"));
  const status = statusOf(findings.filter(({ mute }) => mute === undefined));
  return { status, findings, mutes, checks: checks.sort(), skipped };
}

function withMute(finding: ApiHealthFinding, mutes: readonly ApiHealthMute[]): ApiHealthFinding {
  const mute = mutes.find(
    ({ check, object = finding.object }) => check === finding.check && object === finding.object,
  );
  return { ...finding, ...(mute && { mute }) };
}
