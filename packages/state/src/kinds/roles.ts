// The custom roles of project members.

import { permissionsProblem } from "@sampan/registry/checks";
import { type ApiRole, withImpliedPermissions } from "@sampan/registry/schema";
import { listIfSupported } from "../api.ts";
import type { CustomRole } from "../document/document.ts";
import { byName, collection, type Kind } from "./kind.ts";
import { readSetting } from "./settings.ts";

export const customRole: Kind<CustomRole> = {
  name: "role",
  at: ["roles"],
  key: byName,
  merge: (wanted) =>
    wanted.permissions?.length
      ? { ...wanted, permissions: withImpliedPermissions(wanted.permissions) }
      : wanted,
  check: ({ permissions = [] }) => permissionsProblem(permissions),
  async read(scope) {
    // Harbor and the releases without custom roles lack this setting.
    if ((await readSetting(scope, "trash_retention")) === undefined) return [];
    const roles = await listIfSupported<ApiRole>(scope.api, "/roles");
    return roles.flatMap(({ id, built_in, ...value }) => (built_in ? [] : { id, value }));
  },
  ...collection<CustomRole>(
    () => "/roles",
    (value) => ({ description: "", ...value }),
  ),
};
