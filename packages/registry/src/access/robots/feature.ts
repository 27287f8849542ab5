// Robot accounts and the permissions that they can be given.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../api/feature.ts";
import { permissionRoutes } from "./permissions.api.ts";
import { robotRoutes } from "./robots.api.ts";
import { robotExpiry } from "./robots.health.ts";
import { userRobotRoutes } from "./user-robots.api.ts";

export function createRobotsFeature(env: Env, { store }: { readonly store: Store }): Feature {
  return {
    healthChecks: bindChecks({ env, store }, [robotExpiry]),
    routes: [...robotRoutes, ...permissionRoutes, ...userRobotRoutes],
  };
}
