// Reads the built-in and custom roles, which fit on one page.

import type { ApiRole } from "@sampan/registry/schema";
import type { UseQueryResult } from "@tanstack/react-query";
import { useJson } from "./queries.ts";

export function useRoles(): UseQueryResult<ApiRole[]> {
  return useJson("GET /roles", { query: { page_size: -1 } });
}
