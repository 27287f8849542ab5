// Finds robot accounts by name.

import type { ApiRobot } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { findIn } from "./lists.ts";
import { api, conditions, withQuery } from "./paths.ts";
import { projectId } from "./project-id.ts";
import type { ServerClient } from "./server-client.ts";

export const robotWord = {
  "<ROBOT>": "the robot account's full name, PROJECT+NAME or NAME",
} as const;

export async function listPath(server: ServerClient, project: string | undefined): Promise<string> {
  const fields =
    project === undefined
      ? { Level: "system" }
      : { Level: "project", ProjectID: await projectId(server, project) };
  return withQuery(api`/robots`, { q: conditions(fields) });
}

/** Accepts the name with or without the `robot$` prefix, which needs quoting in a shell. */
export async function findRobot(server: ServerClient, given: string): Promise<Partial<ApiRobot>> {
  const short = given.slice(given.indexOf("$") + 1);
  const project = short.includes("+") ? short.slice(0, short.indexOf("+")) : undefined;
  const path = await listPath(server, project);
  const robot = await findIn<ApiRobot>(server, path, ({ name = "" }) => {
    return name === given || name.endsWith(`$${short}`);
  });
  if (robot !== null) return robot;
  const list = project === undefined ? "" : ` --project ${project}`;
  throw new CommandFailure(`robot account ${given} not found; see sampan robot list${list}`);
}
