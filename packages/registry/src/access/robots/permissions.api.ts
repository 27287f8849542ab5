// GET /api/v2.0/permissions lists the permissions that a robot can be given.

import {
  type ApiPermissions,
  permissionsSchema,
  projectCatalogue,
  systemCatalogue,
} from "../../base/index.ts";
import { failed } from "../api/failure.ts";
import { type Context, read, reply, route } from "../api/route.ts";
import type { Identity } from "../auth/auth.ts";
import { isAdmin } from "../auth/permissions/permissions.ts";
import { listRoles, withOwnPermissions } from "../members/roles.store.ts";

export const permissionRoutes = [
  route({
    operation: "getPermissions",
    method: "GET",
    path: "/api/v2.0/permissions",
    access: "user",
    schema: { reply: permissionsSchema },
    async handle(context, { identity }) {
      const forAdmin = isAdmin(identity);
      if (!forAdmin && !(await managesRobots(context, identity))) {
        return failed("forbidden", "only system and project administrators can list permissions");
      }
      const project = rowsOf(projectCatalogue);
      const body: ApiPermissions = forAdmin
        ? { system: rowsOf(systemCatalogue), project }
        : { project };
      return reply(200, body);
    },
  }),
];

async function managesRobots(context: Context, identity: Identity): Promise<boolean> {
  if (identity.type !== "user") return false;
  const grants = await read(context, async (reader) =>
    withOwnPermissions(reader, await listRoles(reader, identity)),
  );
  return grants.some(
    ({ permissions }) => permissions.has("robot:create") || permissions.has("robot:update"),
  );
}

function rowsOf(catalogue: ReadonlySet<string>) {
  return [...catalogue].map((permission) => {
    const [resource = "", action = ""] = permission.split(":");
    return { resource, action };
  });
}
