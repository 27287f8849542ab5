// The overrides: the local names that replace those of the upstreams.

import { listIfSupported, send } from "../api.ts";
import { byName, type Kind } from "./kind.ts";
import { hasRolesAndLimits } from "./roles.ts";

export const override: Kind<{ readonly name: string }> = {
  name: "override",
  at: ["overrides"],
  key: byName,
  async read(scope) {
    if (!(await hasRolesAndLimits(scope))) return [];
    const overrides = await listIfSupported(scope.api, "GET /overrides");
    return overrides.map(({ name }) => ({ id: name, value: { name } }));
  },
  create: ({ api }, { name }) => send(api, "PUT /overrides", { query: { name } }),
  remove: ({ api }, _id, name) => send(api, "DELETE /overrides", { query: { name } }),
};
