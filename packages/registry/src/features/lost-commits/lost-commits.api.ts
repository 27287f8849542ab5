// The administrator's decision to give up what lost commits had stored.

import type { Env } from "@sampan/env";
import { type Route, reply } from "../../management/route.ts";
import { settleLoss } from "./decision.ts";
import type { Stores } from "./evidence.ts";

export const lostCommitsRoutes: readonly Route<Stores & { readonly env: Env }>[] = [
  {
    operation: "sampanAcceptLoss",
    method: "POST",
    path: "/api/v2.0/system/store/accept-loss",
    access: { system: "configuration:update" },
    schema: {},
    async handle(_context, _request, deps) {
      await settleLoss(deps.env, deps);
      return reply(200, null);
    },
  },
];
