// Robot login with a name and secret. A generated secret costs one store read and is not throttled,
// because it cannot be brute-forced. A fleet that still uses an old secret therefore causes no
// lockout. A chosen or newly imported secret is checked like a password (password-login.ts).

import type { Env } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  findProject,
  parseProjectName,
  secretFingerprint,
  withSnapshot,
} from "../../../base/index.ts";
import { expiryOf, findRobotByName, nameInSystem, type Robot } from "../../robots/robots.store.ts";
import { findLogin } from "../../users/users.store.ts";
import type { CurrentConfiguration } from "../current-configuration.ts";
import type { Identity } from "../identity.ts";
import type { RobotEnded, SecretLogin } from "../verification/secret-login.ts";
import { isMadeSecret, isRightSecret } from "./robot-secrets.ts";

export function createRobotLogin(
  env: Env,
  { store, configuration }: { readonly store: Store; readonly configuration: CurrentConfiguration },
): SecretLogin {
  return async ({ user: name, password }) => {
    const { robot_name_prefix: prefix } = await configuration.get();
    // No store read here: every wrong user password passes through this check, unthrottled.
    if (!name.startsWith(prefix)) return null;
    return withSnapshot(store, async (snapshot) => {
      const robot = await findRobotAs(snapshot, name.slice(prefix.length));
      if (robot !== null && !isMadeSecret(robot.secretHash)) return null;
      if (robot === null || !isRightSecret(password, robot.secretHash)) {
        // The prefix may have been changed to one that matches user names, which must not lock
        // those users out.
        return (await findLogin(snapshot, name)) === null ? "wrong" : null;
      }
      const ended = endedOf(robot, env.clock.now());
      if (ended === null) return robotIdentity(robot, prefix);
      env.log.info("login refused", { user: name, reason: ended.how });
      return ended;
    });
  };
}

/** Finds a robot by its login name without the prefix: `team+ci` or `ci`. The text is untrusted. */
export async function findRobotAs(reader: Reader, text: string): Promise<Robot | null> {
  const plus = text.indexOf("+");
  const name = text.slice(plus + 1);
  if (!robotNameGrammar.test(name)) return null;
  if (plus === -1) return findRobotByName(reader, null, name);
  const projectName = parseProjectName(text.slice(0, plus));
  const project = projectName === null ? null : await findProject(reader, projectName);
  return project === null ? null : findRobotByName(reader, project, name);
}

/** Harbor's grammar for robot names. */
export const robotNameGrammar = /^(?=.{1,255}$)[a-z0-9]+(?:[._-][a-z0-9]+)*$/;

/** Returns the failure if the robot is disabled or expired, and null otherwise. */
export function endedOf(robot: Robot, nowMs: number): RobotEnded | null {
  const expiresS = expiryOf(robot);
  const isExpired = expiresS !== null && expiresS * 1000 <= nowMs;
  if (!robot.disabled && !isExpired) return null;
  const how = robot.disabled ? "disabled" : "expired";
  return { code: "robot-ended", robot: nameInSystem(robot), how };
}

export function robotIdentity(robot: Robot, prefix: string): Identity & { readonly type: "robot" } {
  const { id, grants, secretHash } = robot;
  const credentialRef = {
    type: "robot",
    robotId: id,
    stamp: secretFingerprint(secretHash),
  } as const;
  const expiresS = expiryOf(robot);
  const expiry = expiresS === null ? {} : { expiresMs: expiresS * 1000 };
  return {
    type: "robot",
    name: prefix + nameInSystem(robot),
    id,
    grants,
    credentialRef,
    ...expiry,
  };
}
