// `sampan store repair-record`: deletes or replaces one damaged record, as its table says.

import { err, ok } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import {
  type Context,
  commitFailed,
  createPasswords,
  failed,
  type Identity,
  reply,
  route,
} from "../../access/index.ts";
import { type Repair, runTransaction } from "../../base/index.ts";
import { repairRecord } from "./records.store.ts";

const keyBody = {
  type: "object",
  required: ["key"],
  properties: { key: { type: "string", pattern: "^[\\w-]+$", maxLength: 4096 } },
} as const;

const repairedSchema = {
  type: "object",
  required: ["name", "outcome"],
  properties: {
    name: { type: "string" },
    outcome: { type: "string", enum: ["deleted", "replaced"] },
  },
} as const;

/** Returns null unless the caller is a system administrator with all permissions. */
export function repairerOf({ env }: Context, identity: Identity) {
  if (identity.type !== "user" || !identity.admin || identity.limit !== undefined) return null;
  return (transaction: Transaction): Repair => ({
    transaction,
    actor: identity.name,
    nowMs: env.clock.now(),
    unusableHash: () => createPasswords(env).unusable(),
  });
}

export const repairRoutes = [
  route({
    operation: "sampanRepairRecord",
    method: "POST",
    path: "/api/v2.0/system/store/repair-record",
    access: "user",
    audit: "job",
    // The repair of the settings turns read-only mode on, and other records may be damaged too.
    evenReadOnly: true,
    schema: { body: keyBody, reply: repairedSchema },
    async handle(context, { identity, body }) {
      const repairIn = repairerOf(context, identity);
      if (repairIn === null)
        return failed("forbidden", "only a system administrator can repair a record");
      const key = Buffer.from(body.key, "base64url");
      const result = await runTransaction(context.store, async (transaction) => {
        const outcome = await repairRecord(repairIn(transaction), key);
        return "name" in outcome ? ok(outcome) : err(outcome);
      });
      if (result.ok) return reply(200, { name: result.value.name, outcome: result.value.code });
      const { error } = result;
      switch (error.code) {
        case "absent":
          return failed("not-found", "no record has this key; sampan store check prints the keys");
        case "readable":
          return failed("precondition", "the record is not damaged");
        case "newer":
          return failed("precondition", "a newer release wrote the record; start that release");
        case "advice":
          return failed("precondition", `this command cannot repair the record; ${error.advice}`);
        default:
          return commitFailed(error);
      }
    },
  }),
];
