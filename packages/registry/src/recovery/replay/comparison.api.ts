// The administrator's decision to serve images although the lost purges are not listed. It needs no blob
// store, and gives up nothing that a rebuild could bring back.

import { ok } from "@sampan/env";
import { actorOf, commitFailed, reply, route } from "../../access/index.ts";
import { epochsOf, runTransaction } from "../../base/index.ts";
import { resumePulls } from "./progress.store.ts";

export const comparisonRoutes = [
  route({
    operation: "sampanResumePulls",
    method: "POST",
    path: "/api/v2.0/system/store/resume-pulls",
    access: { system: "configuration:update" },
    audit: "configuration",
    evenReadOnly: true,
    schema: {
      reply: {
        type: "object",
        required: ["resumed"],
        properties: { resumed: { type: "boolean" } },
      },
    },
    async handle({ env, store }, { identity }) {
      const at = { nowMs: env.clock.now(), uncheckedMs: epochsOf(store).uncheckedMs() };
      const resumed = await runTransaction<boolean, never>(store, async (transaction) =>
        ok(await resumePulls(transaction, at)),
      );
      if (!resumed.ok) return commitFailed(resumed.error);
      if (resumed.value) {
        const message =
          "pulls resume before the lost purges are listed, so a purged image may be served";
        env.log.warn(message, { actor: actorOf(identity) });
      }
      return reply(200, { resumed: resumed.value });
    },
  }),
];
