// Converts a robot's record to its form in the API.

import type { Reader } from "@sampan/kv/txn";
import {
  type ApiRobot,
  type ApiRobotPermission,
  findProjectNames,
  isoTime,
} from "../../base/index.ts";
import { expiryOf, nameInSystem, type Robot } from "./robots.store.ts";

/** `prefix` is the configured `robot_name_prefix`. */
export async function apiRobot(reader: Reader, robot: Robot, prefix: string): Promise<ApiRobot> {
  return {
    id: robot.id,
    name: prefix + nameInSystem(robot),
    description: robot.description,
    level: robot.project === null ? "system" : "project",
    duration: robot.durationDays,
    disable: robot.disabled,
    editable: true,
    expires_at: expiryOf(robot) ?? -1,
    permissions: await apiPermissions(reader, robot),
    creator_type: creatorTypeOf(robot),
    creator_ref: robot.creator.id,
    creation_time: isoTime(robot.createdMs),
    update_time: isoTime(robot.updatedMs),
  };
}

export function creatorTypeOf({ creator }: Robot): "local" | "robot" {
  return creator.type === "user" ? "local" : "robot";
}

/** Omits permissions in projects that have been deleted. */
async function apiPermissions(reader: Reader, { grants }: Robot): Promise<ApiRobotPermission[]> {
  const ids = grants.flatMap((grant) =>
    grant.kind === "project" && grant.project !== "*" ? grant.project : [],
  );
  const names = await findProjectNames(reader, ids);
  return grants.flatMap((grant) => {
    const access = grant.permissions.map((permission) => {
      const [resource = "", action = ""] = permission.split(":");
      return { resource, action };
    });
    if (grant.kind === "system") return { kind: "system", namespace: "/", access };
    const namespace = grant.project === "*" ? "*" : names.get(grant.project);
    const limit = grant.repositories && { repositories: [...grant.repositories] };
    return namespace === undefined ? [] : { kind: "project", namespace, access, ...limit };
  });
}
