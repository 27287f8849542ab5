// The robots that a user created, whose secrets the user may still have. The routes also accept the ID
// of a deleted user, so a client can end the user's access first and then miss no new robot.

import type { Reader } from "@sampan/kv/txn";
import { actorOf } from "../../auth/auth.ts";
import type { ApiReply, ApiRequest, Context, Route } from "../../management/route.ts";
import { read, reply } from "../../management/route.ts";
import { type ApiUserRobot, arrayOf, userRobotSchema } from "../../schema/index.ts";
import { type UserParams, userParams } from "../users/users.api.ts";
import { robotFailed } from "./robots.api.ts";
import { changeRobot, nameInSystem, type Robot, scanRobots } from "./robots.store.ts";

const path = "/api/v2.0/users/:user/robots";
const schema = { params: userParams, reply: arrayOf(userRobotSchema) };

// The robots may be in any project, so these routes need permissions that only administrators have.
export const userRobotRoutes: readonly Route[] = [
  {
    operation: "sampanListUserRobots",
    method: "GET",
    path,
    access: { system: "configuration:read" },
    schema,
    handle: list,
  },
  {
    operation: "sampanDisableUserRobots",
    method: "POST",
    path: `${path}/disable`,
    access: { system: "configuration:update" },
    schema,
    handle: disable,
  },
];

/** Includes the robots that those robots created. A robot has a higher ID than its creator. */
async function findCreatedBy(reader: Reader, userId: number): Promise<Robot[]> {
  const found = new Map<number, Robot>();
  for await (const robot of scanRobots(reader)) {
    const { type, id } = robot.creator;
    const isTheirs =
      type === "user" ? id === userId : robot.originUserId === userId || found.has(id);
    if (isTheirs) found.set(robot.id, robot);
  }
  return [...found.values()];
}

async function list(context: Context, { params }: ApiRequest<UserParams>): Promise<ApiReply> {
  return robotsReply(context, await read(context, (reader) => findCreatedBy(reader, params.user)));
}

/** Returns the robots that it disabled. After a failure, the same request disables the rest. */
async function disable(context: Context, request: ApiRequest<UserParams>): Promise<ApiReply> {
  const robots = await read(context, (reader) => findCreatedBy(reader, request.params.user));
  const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
  const disabled: Robot[] = [];
  for (const { id } of robots.filter((robot) => !robot.disabled)) {
    const changed = await changeRobot(context.store, { id, disabled: true, ...by });
    if (changed.ok) disabled.push(changed.value);
    else if (changed.error.code !== "robot-unknown") return robotFailed(changed.error);
  }
  return robotsReply(context, disabled);
}

async function robotsReply(context: Context, robots: readonly Robot[]): Promise<ApiReply> {
  const { robot_name_prefix: prefix } = await context.auth.configuration();
  const body: ApiUserRobot[] = robots.map((robot) => ({
    id: robot.id,
    name: prefix + nameInSystem(robot),
    disabled: robot.disabled,
  }));
  return reply(200, body);
}
