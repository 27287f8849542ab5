// The routes of /api/v2.0/robots/{robot}/workload-identities. A rule is a way to log in as the
// robot, so saving one needs the same permission as refreshing the robot's secret.

import {
  type ApiWorkloadRule,
  arrayOf,
  isoTime,
  pathParams,
  workloadRuleRequestSchema,
  workloadRuleSchema,
} from "../../base/index.ts";
import { viaRoute } from "../api/audit-state.ts";
import { denyIfOutlived } from "../api/delegation.ts";
import { commitFailed, failed } from "../api/failure.ts";
import { type ApiReply, type Audit, read, reply, route } from "../api/route.ts";
import { actorOf } from "../auth/auth.ts";
import { isAdmin } from "../auth/permissions/permissions.ts";
import { findFor, robotParams } from "../robots/robots.api.ts";
import type { WorkloadRule } from "./rule.core.ts";
import {
  deleteRule,
  listRules,
  type RuleFailure,
  rulesPerRobotMax,
  saveRule,
} from "./rules.store.ts";

const all = "/api/v2.0/robots/:robot/workload-identities";
const one = `${all}/:rule`;

const ruleParams = pathParams({
  ...robotParams.properties,
  rule: { type: "string", maxLength: 64 },
});

const ruleName = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;

const audit: Audit = { resource: "workload-identity", state: viaRoute("sampanListWorkloadRules") };

export const workloadRuleRoutes = [
  route({
    operation: "sampanListWorkloadRules",
    method: "GET",
    path: all,
    access: { ofSystem: "robot:read", ofProject: "robot:read" },
    schema: { params: robotParams, reply: arrayOf(workloadRuleSchema) },
    async handle(context, request) {
      const robot = await findFor(context, request, "read");
      if (!robot.ok) return robot.error;
      const rules = await read(context, (reader) => listRules(reader, robot.value.id));
      return reply(200, rules.map(apiRule));
    },
  }),
  route({
    operation: "sampanSaveWorkloadRule",
    method: "PUT",
    path: one,
    access: { ofSystem: "robot:update", ofProject: "robot:update" },
    audit,
    schema: { params: ruleParams, body: workloadRuleRequestSchema, reply: workloadRuleSchema },
    async handle(context, request) {
      const robot = await findFor(context, request, "update");
      if (!robot.ok) return robot.error;
      const { identity } = request;
      const name = request.params.rule;
      const denied = denyIfOutlived(
        identity,
        robot.value,
        "save a workload identity rule of a robot",
      );
      if (denied !== null) return denied;
      if (!ruleName.test(name)) {
        const grammar = "start with a letter or digit, and contain only those and . _ -";
        return failed("bad-request", `a rule's name must ${grammar}`);
      }
      const { parseRule } = await import("./rule-request.api.ts");
      const privateAddresses = isAdmin(identity);
      const parsed = parseRule(request.body, privateAddresses);
      if (!parsed.ok) return failed("bad-request", `cannot save the rule ${name}: ${parsed.error}`);
      const nowMs = context.env.clock.now();
      const revision = context.env.random.uuid();
      const rule = { name, ...parsed.value, privateAddresses, revision, updatedMs: nowMs };
      const change = { robot: robot.value, actor: actorOf(identity), nowMs };
      const saved = await saveRule(context.store, change, rule);
      if (!saved.ok) return ruleFailed(saved.error, name);
      // A token that was just refused may match now.
      context.auth.forgetWrong();
      return reply(200, apiRule(rule));
    },
  }),
  route({
    operation: "sampanDeleteWorkloadRule",
    method: "DELETE",
    path: one,
    access: { ofSystem: "robot:update", ofProject: "robot:update" },
    audit,
    schema: { params: ruleParams },
    async handle(context, request) {
      const robot = await findFor(context, request, "update");
      if (!robot.ok) return robot.error;
      const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
      const name = request.params.rule;
      const deleted = await deleteRule(context.store, { robot: robot.value, ...by }, name);
      return deleted.ok ? reply(200, null) : ruleFailed(deleted.error, name);
    },
  }),
];

function apiRule(rule: WorkloadRule): ApiWorkloadRule {
  return {
    name: rule.name,
    issuer: rule.issuer,
    audience: rule.audience,
    claims: rule.claims,
    jwks: rule.keySet,
    private_addresses: rule.privateAddresses,
    update_time: isoTime(rule.updatedMs),
  };
}

function ruleFailed(failure: RuleFailure, name: string): ApiReply {
  switch (failure.code) {
    case "robot-unknown":
      return failed("not-found", "the robot was deleted");
    case "rule-unknown":
      return failed("not-found", `the robot has no workload identity rule ${name}`);
    case "rules-too-many":
      return failed(
        "bad-request",
        `a robot can have at most ${rulesPerRobotMax} workload identity rules; delete one first`,
      );
    default:
      return commitFailed(failure);
  }
}
