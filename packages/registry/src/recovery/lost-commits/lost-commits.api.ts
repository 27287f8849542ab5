// The administrator's decision to give up what lost commits had stored.

import type { Env } from "@sampan/env";
import { reply, route } from "../../access/index.ts";
import { settleLoss } from "./decision.ts";
import type { Stores } from "./evidence.ts";

export const lostCommitsRoutes = [
  route({
    operation: "sampanAcceptLoss",
    method: "POST",
    path: "/api/v2.0/system/store/accept-loss",
    access: { system: "configuration:update" },
    audit: "job",
    schema: {},
    async handle(_context, _request, deps: Stores & { readonly env: Env }) {
      await settleLoss(deps.env, deps);
      return reply(200, null);
    },
  }),
];
