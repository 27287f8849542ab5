// Finds robot accounts by name.

import type { ApiRobot } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { findIn } from "./lists.ts";
import { conditions } from "./paths.ts";
import { projectId } from "./project-id.ts";
import type { ServerClient } from "./server-client.ts";

export const robotWord = {
  "<ROBOT>": "the robot account's full name, PROJECT+NAME or NAME",
} as const;

export async function robotsQuery(server: ServerClient, project: string | undefined) {
  const fields =
    project === undefined
      ? { Level: "system" }
      : { Level: "project", ProjectID: await projectId(server, project) };
  return { q: conditions(fields) };
}

/** Accepts the name with or without the `robot$` prefix, which needs quoting in a shell. */
export async function findRobot(server: ServerClient, given: string): Promise<ApiRobot> {
  const short = given.slice(given.indexOf("$") + 1);
  const project = short.includes("+") ? short.slice(0, short.indexOf("+")) : undefined;
  const query = await robotsQuery(server, project);
  const isGiven = ({ name = "" }: ApiRobot) => name === given || name.endsWith(`$${short}`);
  // The filter takes the name without the server's prefix, which need not end with "$".
  const filters = /^[\w.+-]+$/.test(short) ? [`${query.q},name=${short}`, query.q] : [query.q];
  for (const q of filters) {
    const robot = await findIn(server, "GET /robots", { query: { q } }, isGiven);
    if (robot !== null) return robot;
  }
  const list = project === undefined ? "" : ` --project ${project}`;
  throw new CommandFailure(`robot account ${given} not found; see sampan robot list${list}`);
}
