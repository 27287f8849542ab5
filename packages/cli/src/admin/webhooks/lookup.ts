// Finds a project's webhook by name. Harbor's API addresses it by ID.

import { ownerOf } from "@sampan/registry/api";
import { CommandFailure } from "../../failure.ts";
import { findIn } from "../client/lists.ts";
import type { Call } from "../client/verb.ts";

export const webhookWords = {
  "<PROJECT>": "the project",
  "<NAME>": "the name of the webhook",
} as const;

/** Takes the place of the project for a webhook of the system. No project can have this name. */
export const systemOwner = "(system)";

export const webhookOwner = (project: string) =>
  ownerOf(project === systemOwner ? undefined : project);

export type Webhook = Awaited<ReturnType<typeof findWebhook>>;

export async function findWebhook({ server }: Call, project: string, name: string) {
  const { route: owner, params } = webhookOwner(project);
  const list = `${owner}/webhook/policies` as const;
  // Other characters can have a meaning in `q`.
  const query = { q: /^[\w.-]+$/.test(name) ? `name=${name}` : undefined };
  const policy = await findIn(server, `GET ${list}`, { params, query }, (it) => it.name === name);
  if (policy !== null)
    return { route: `${list}/:policy` as const, params: { ...params, policy: policy.id }, policy };
  throw new CommandFailure(
    project === systemOwner
      ? `the system has no webhook ${name}; see: sampan webhook system list`
      : `webhook ${name} not found in project ${project}; see: sampan webhook list ${project}`,
  );
}
