// The overrides: the local names that replace those of the upstreams.

import type { ApiOverride } from "@sampan/registry/schema";
import { call, listIfSupported } from "../api.ts";
import { byName, type Kind } from "./kind.ts";
import { hasRolesAndLimits } from "./roles.ts";

const pathOf = (name: string) => `/overrides?name=${encodeURIComponent(name)}`;

export const override: Kind<{ readonly name: string }> = {
  name: "override",
  at: ["overrides"],
  key: byName,
  async read(scope) {
    if (!(await hasRolesAndLimits(scope))) return [];
    const overrides = await listIfSupported<ApiOverride>(scope.api, "/overrides");
    return overrides.map(({ name }) => ({ id: name, value: { name } }));
  },
  create: ({ api }, { name }) => call(api, "PUT", pathOf(name)),
  remove: ({ api }, _id, name) => call(api, "DELETE", pathOf(name)),
};
