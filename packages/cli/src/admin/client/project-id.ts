// Looks up a project's numeric ID, which some of Harbor's list operations require.

import type { ServerClient } from "./server-client.ts";

export async function projectId(server: ServerClient, name: string): Promise<number> {
  const { body } = await server.demand("GET /projects/:project", { params: { project: name } });
  return body.project_id;
}
