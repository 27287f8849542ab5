// Robot login with the OIDC token of a CI job or a pod in place of the robot's secret. The token
// must match one of the robot's workload identity rules, and the login ends when the token expires
// or the rule changes.

import type { Env, Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { readConfiguration, withSnapshot } from "../../../base/index.ts";
import { findRobot, type Robot } from "../../robots/robots.store.ts";
import { findLogin } from "../../users/users.store.ts";
import type { WorkloadRule } from "../../workload-identity/rule.core.ts";
import { listRules } from "../../workload-identity/rules.store.ts";
import type { CurrentConfiguration } from "../current-configuration.ts";
import type { Identity, WorkloadRef } from "../identity.ts";
import type { SecretLogin, WorkloadFailure } from "../verification/secret-login.ts";
import { endedOf, findRobotAs, robotIdentity } from "./robot-login.ts";

export interface RuleMatch {
  readonly rule: WorkloadRule;
  readonly subject: string;
  /** When the token expires, in milliseconds since the epoch. */
  readonly expiresMs: number;
}

/** Its message reveals neither the robot's rules nor whether the robot exists. */
export interface NoMatch extends WorkloadFailure {
  /** For the server's log. */
  readonly detail?: string;
}

export type RuleMatcher = (
  token: string,
  rules: readonly WorkloadRule[],
) => Promise<Result<RuleMatch, NoMatch>>;

export interface WorkloadLoginDeps {
  readonly store: Store;
  readonly configuration: CurrentConfiguration;
  /** Without it, no workload can log in. */
  readonly matchRule?: RuleMatcher;
}

/** A robot's secret has at most 128 characters, and a signed token always has more. */
const tokenGrammar = /^(?=.{129})eyJ[\w-]+\.[\w-]+\.[\w-]*$/;

export function createWorkloadLogin(
  env: Env,
  { store, configuration, matchRule }: WorkloadLoginDeps,
): SecretLogin {
  return async ({ user: name, password }) => {
    const token = password.trim();
    if (matchRule === undefined || !tokenGrammar.test(token)) return null;
    const { robot_name_prefix: prefix } = await configuration.get();
    if (!name.startsWith(prefix)) return null;
    const { robot, rules, isUser } = await withSnapshot(store, async (reader) => {
      const robot = await findRobotAs(reader, name.slice(prefix.length));
      const rules = robot === null ? [] : await listRules(reader, robot.id);
      return { robot, rules, isUser: robot === null && (await findLogin(reader, name)) !== null };
    });
    if (isUser) return null;
    const match = await matchRule(token, rules);
    if (!match.ok) {
      const { code, message, detail } = match.error;
      if (robot !== null) env.log.info("login refused", { user: name, reason: detail ?? message });
      return { code, message };
    }
    if (robot === null) return "wrong";
    const { rule, subject, expiresMs } = match.value;
    const ended = endedOf(robot, env.clock.now());
    if (ended !== null) return ended;
    env.log.info("workload logged in", { user: name, rule: rule.name, subject });
    const ref = { type: "robot", robotId: robot.id, stamp: rule.revision, expiresMs } as const;
    return identityOf(robot, prefix, ref);
  };
}

/** Returns the robot's current identity, or null if the login has ended. */
export async function workloadIdentity(
  reader: Reader,
  ref: WorkloadRef,
  nowMs: number,
): Promise<Identity | null> {
  if (ref.expiresMs <= nowMs) return null;
  const robot = await findRobot(reader, ref.robotId);
  if (robot === null || endedOf(robot, nowMs) !== null) return null;
  const rules = await listRules(reader, robot.id);
  if (!rules.some(({ revision }) => revision === ref.stamp)) return null;
  return identityOf(robot, (await readConfiguration(reader)).robot_name_prefix, ref);
}

/** The identity expires with the token, so it cannot create a robot that lasts longer. */
function identityOf(robot: Robot, prefix: string, credentialRef: WorkloadRef): Identity {
  const identity = robotIdentity(robot, prefix);
  const expiresMs = Math.min(credentialRef.expiresMs, identity.expiresMs ?? Infinity);
  return { ...identity, credentialRef, expiresMs };
}
