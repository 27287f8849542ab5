// User accounts.

import type { Feature } from "../api/feature.ts";
import { accountRoutes } from "./account.api.ts";
import { cliSecretRoutes } from "./cli-secret.api.ts";
import { userRoutes } from "./users.api.ts";

export function createUsersFeature(): Feature {
  return { routes: [...accountRoutes, ...cliSecretRoutes, ...userRoutes] };
}
