// The token service, browser sessions and personal access tokens.

import type { Feature } from "../api/feature.ts";
import { accessTokenRoutes } from "./access-tokens.api.ts";
import { browserLoginRoutes } from "./browser-login.api.ts";
import { tokenRoutes } from "./token.api.ts";

export function createLoginsFeature(): Feature {
  return { routes: [...tokenRoutes, ...browserLoginRoutes, ...accessTokenRoutes] };
}
