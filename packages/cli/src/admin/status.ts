// `sampan status`: reports a server's readiness, version, authentication mode and health.

import type { ApiHealthReport, ApiSystemInfo } from "@sampan/registry/schema";
import { requestReport } from "../doctor/server-report.ts";
import { CommandFailure } from "../failure.ts";
import { asCalledHere } from "../program-name.ts";
import { printObject } from "./client/results.ts";
import { type Call, verb } from "./client/verb.ts";

export const statusVerb = verb({
  name: "status",
  description:
    "Show the status of a server. The version is shown only if you are logged in, " +
    "and a summary of the health checks only to administrators.",
  notes: "The exit code is 0 if the server is ready, and 1 if it is not or is unreachable.",
  examples: ["sampan status", "sampan status --url https://registry.example.com --json"],
  run: status,
});

interface Report {
  readonly url: string;
  readonly ready: boolean;
  /** Null if the server does not report it. */
  readonly version: string | null;
  /** `password` or `none`; for a Harbor server, its `auth_mode`. */
  readonly auth: string | null;
  /** Null for an anonymous request. */
  readonly user: string | null;
  /** Absent unless the server has health checks and shows them to this user. */
  readonly health?: Pick<ApiHealthReport, "status" | "findings">;
}

async function status(call: Call): Promise<void> {
  const { server } = call;
  const ready = await server.send("GET", "/readyz");
  const answer = await server.ask("GET /systeminfo");
  if (answer.status === 401 || answer.status === 429) throw server.refused(answer);
  const info: Partial<ApiSystemInfo> = (answer.ok && answer.body) || {};
  const hasChecks = ready.status === 200 && info.sampan_auth !== undefined;
  const health = hasChecks ? await requestReport(server) : null;
  const report: Report = {
    url: server.url,
    ready: ready.status === 200,
    version: info.sampan_version ?? null,
    auth: info.sampan_auth ?? info.auth_mode ?? null,
    user: server.user,
    ...(health?.ok && { health: { status: health.value.status, findings: health.value.findings } }),
  };
  const { summaryText } = await import("../doctor/report-text.ts");
  const summary = health === null ? "" : asCalledHere(summaryText(health), call.terminal);
  if (report.ready || call.options.json === true) printReport(call, report, summary);
  if (report.ready) return;
  throw new CommandFailure(`${server.url} is not ready (GET /readyz returned ${ready.status})`);
}

function printReport(call: Call, report: Report, health: string): void {
  const { url, version, auth, user } = report;
  printObject(call, {
    title: `${url} is ready`,
    facts: {
      version: version ?? (user === null ? "log in to see it" : "unknown"),
      auth: describeAuth(auth),
      user: user ?? "anonymous",
      health,
    },
    json: report,
  });
}

function describeAuth(auth: string | null): string {
  if (auth === null) return "unknown";
  return auth === "none" ? "none (every client has full access)" : auth;
}
