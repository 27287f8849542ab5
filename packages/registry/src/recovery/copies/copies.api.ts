// The answer to a registry that looks for its original, and the administrator's decision about a copy.

import { actorOf, commitFailed, reply, route } from "../../access/index.ts";
import { challengePath } from "./challenge.core.ts";
import { answerChallenge, connect } from "./copies.store.ts";

export const copiesRoutes = [
  route({
    operation: "sampanAnswerChallenge",
    method: "GET",
    path: challengePath,
    access: "open",
    schema: {
      query: {
        type: "object",
        required: ["nonce"],
        properties: { nonce: { type: "string", maxLength: 64 } },
      },
      reply: {
        type: "object",
        required: ["salt", "proofs"],
        properties: {
          salt: { type: "string" },
          proofs: { type: "array", items: { type: "string" } },
        },
      },
    },
    async handle({ env, store }, { query }) {
      return reply(200, await answerChallenge(env, store, query.nonce));
    },
  }),
  route({
    operation: "sampanConnectStore",
    method: "POST",
    path: "/api/v2.0/system/store/connect",
    access: { system: "configuration:update" },
    audit: "configuration",
    evenReadOnly: true,
    schema: {
      reply: {
        type: "object",
        required: ["ended"],
        properties: {
          ended: { type: "string", enum: ["found", "disconnected", "new-database", "none"] },
          original: { type: "string" },
        },
      },
    },
    async handle({ env, store }, { identity }) {
      const connected = await connect(env, store);
      if (!connected.ok) return commitFailed(connected.error);
      env.log.info("this installation no longer counts as a copy", { actor: actorOf(identity) });
      return reply(200, connected.value);
    },
  }),
];
