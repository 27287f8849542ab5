// Imports the accounts of another registry with their credentials.

import type { Feature } from "../api/feature.ts";
import { accountImportRoutes } from "./account-import.api.ts";

export function createAccountImportFeature(): Feature {
  return { routes: accountImportRoutes };
}
