// The robots that a user created, whose secrets the user may still have. The routes also accept the ID
// of a deleted user, so a client can end the user's access first and then miss no new robot.

import type { Key, Reader } from "@sampan/kv/txn";
import { type ApiUserRobot, arrayOf, userRobotSchema } from "../../base/index.ts";
import { failed } from "../api/failure.ts";
import { type Context, type ListReply, read, reply, route } from "../api/route.ts";
import { actorOf } from "../auth/auth.ts";
import { userParams } from "../users/users.api.ts";
import { disableKeptRobot, scanKeptRobots } from "./kept-robots.store.ts";
import { robotFailed } from "./robots.api.ts";
import { changeRobot, nameInSystem, type Robot, scanRobots } from "./robots.store.ts";

const path = "/api/v2.0/users/:user/robots";
const passesMax = 5;
const schema = { params: userParams, reply: arrayOf(userRobotSchema) };

// The robots may be in any project, so these routes need permissions that only administrators have.
export const userRobotRoutes = [
  route({
    operation: "sampanListUserRobots",
    method: "GET",
    path,
    access: { system: "configuration:read" },
    schema,
    handle: async (context, { params }) =>
      robotsReply(context, await read(context, (reader) => findCreatedBy(reader, params.user))),
  }),
  route({
    operation: "sampanDisableUserRobots",
    method: "POST",
    path: `${path}/disable`,
    access: { system: "configuration:update" },
    audit: "robot",
    schema,
    /** Returns the robots that it disabled. After a failure, the same request disables the rest. */
    async handle(context, request) {
      const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
      const disabled: Robot[] = [];
      // During a pass, a robot can create another, or move into or out of the recycle bin.
      for (let pass = 0; pass < passesMax; pass += 1) {
        const robots = await read(context, (reader) => findCreatedBy(reader, request.params.user));
        const enabled = robots.filter((robot) => !robot.disabled);
        if (enabled.length === 0) return robotsReply(context, disabled);
        for (const { id, keptKey } of enabled) {
          const changed = keptKey
            ? await disableKeptRobot(context.store, keptKey, by)
            : await changeRobot(context.store, { id, disabled: true, ...by });
          if (changed.ok) disabled.push(changed.value);
          else if (changed.error.code !== "robot-unknown") return robotFailed(changed.error);
        }
      }
      return failed(
        "conflict",
        "the user's robots changed while they were being disabled; try again",
      );
    },
  }),
];

/** A robot of a project in the recycle bin has `keptKey`. */
type FoundRobot = Robot & { readonly keptKey?: Key };

/** Includes the robots that those robots created. A robot has a higher ID than its creator. */
async function findCreatedBy(reader: Reader, userId: number): Promise<FoundRobot[]> {
  const found: FoundRobot[] = [];
  const ids = new Set<number>();
  for (const scan of [scanRobots, scanKeptRobots]) {
    for await (const robot of scan(reader)) {
      const { type, id } = robot.creator;
      const isTheirs =
        type === "user" ? id === userId : robot.originUserId === userId || ids.has(id);
      if (!isTheirs) continue;
      found.push(robot);
      ids.add(robot.id);
    }
  }
  return found;
}

async function robotsReply(
  context: Context,
  robots: readonly Robot[],
): Promise<ListReply<ApiUserRobot>> {
  const { robot_name_prefix: prefix } = await context.auth.configuration();
  const body: ApiUserRobot[] = robots.map((robot) => ({
    id: robot.id,
    name: prefix + nameInSystem(robot),
    disabled: robot.disabled,
  }));
  return reply(200, body);
}
