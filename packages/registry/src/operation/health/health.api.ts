// Endpoints that Harbor does not have: the findings of the health checks, and their mutes.

import { type Mute, severityToMute, statusOf } from "@sampan/env/health";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiHealthFinding,
  type ApiHealthMute,
  type ApiHealthReport,
  clientCheckNames,
  healthPath,
  healthReportSchema,
  isoTime,
  muteRequestSchema,
  muteTargetSchema,
} from "../../base/index.ts";
import type { RegistryHealth, ReportedFinding } from "./health.job.ts";
import { changeMute, type MuteChange, mutesMax } from "./mutes.store.ts";

/** Only administrators have these permissions; they cannot be granted to robots. */
export const healthRoutes = [
  route({
    operation: "sampanGetHealthReport",
    method: "GET",
    path: healthPath,
    access: { system: "configuration:read" },
    schema: {
      query: { type: "object", properties: { refresh: { type: "boolean" } } },
      reply: healthReportSchema,
    },
    async handle(_context, { query }, health: RegistryHealth) {
      const { findings, mutes } = await health.report(query.refresh === true ? "all" : "found");
      const body: ApiHealthReport = {
        status: statusOf(findings.filter((finding) => finding.mute === null)),
        findings: findings.map(apiFinding),
        mutes: mutes.map(apiMute),
        checks: [...health.checkNames],
        titles: health.titles,
      };
      return reply(200, body);
    },
  }),
  route({
    operation: "sampanMuteFinding",
    method: "POST",
    path: `${healthPath}/mutes`,
    access: { system: "configuration:update" },
    audit: "health-mute",
    evenReadOnly: true,
    schema: { body: muteRequestSchema },
    async handle(context, request, health: RegistryHealth) {
      const { check, object = null, seconds } = request.body;
      const reason = request.body.reason.replace(/\p{Cc}+/gu, " ").trim();
      if (reason === "") return failed("bad-request", "a mute needs a reason");
      const { findings } = await health.report("due");
      const known = [...health.checkNames, ...clientCheckNames].sort();
      if (!known.includes(check) && !findings.some((each) => each.check === check)) {
        const names = known.join(", ");
        return failed(
          "not-found",
          `unknown check ${JSON.stringify(check)}; the checks are ${names}`,
        );
      }
      const severity = severityToMute({ check, object }, findings);
      const untilMs = context.env.clock.now() + seconds * 1_000;
      return applyChange(context, request, { check, object, mute: { severity, untilMs, reason } });
    },
  }),
  route({
    operation: "sampanUnmuteFinding",
    method: "DELETE",
    path: `${healthPath}/mutes`,
    access: { system: "configuration:update" },
    audit: "health-mute",
    evenReadOnly: true,
    schema: { query: muteTargetSchema },
    handle(context, request) {
      const { check, object = null } = request.query;
      return applyChange(context, request, { check, object, mute: null });
    },
  }),
];

async function applyChange(
  { env, store }: Context,
  { identity }: ApiRequest,
  change: Omit<MuteChange, "actor" | "nowMs">,
): Promise<ApiReply> {
  const by = { actor: actorOf(identity), nowMs: env.clock.now() };
  const changed = await changeMute(store, { ...change, ...by });
  if (changed.ok) return reply(200, null);
  switch (changed.error.code) {
    case "not-muted":
      return failed("not-found", `${JSON.stringify(change.check)} has no such mute`);
    case "too-many":
      return failed("bad-request", `there are already ${mutesMax} mutes; remove one first`);
    default:
      return commitFailed(changed.error);
  }
}

function apiFinding(finding: ReportedFinding): ApiHealthFinding {
  const { check, severity, object, message, remedy, page, registry } = finding;
  return {
    check,
    severity,
    object,
    message,
    remedy,
    since: isoTime(finding.sinceMs),
    ...(finding.checkedMs !== undefined && { checked: isoTime(finding.checkedMs) }),
    ...(page !== undefined && { page }),
    ...(registry !== undefined && { registry }),
    ...(finding.mute !== null && { mute: apiMute(finding.mute) }),
  };
}

function apiMute({ check, object, untilMs, reason, actor }: Mute): ApiHealthMute {
  const until = isoTime(untilMs);
  return { check, ...(object !== null && { object }), until, reason, username: actor };
}
