// Finds a project's webhook by name. Harbor's API addresses it by ID.

import type { ApiWebhookPolicy } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { findIn } from "../client/lists.ts";
import { api } from "../client/paths.ts";
import type { Call } from "../client/verb.ts";

export const webhookWords = {
  "<PROJECT>": "the project",
  "<NAME>": "the name of the webhook",
} as const;

/** Takes the place of the project for a webhook of the system. No project can have this name. */
export const systemOwner = "(system)";

export const webhooksPath = (project: string): string =>
  project === systemOwner
    ? api`/system/webhook/policies`
    : api`/projects/${project}/webhook/policies`;

export async function findWebhook(
  { server }: Call,
  project: string,
  name: string,
): Promise<{ readonly path: string; readonly policy: ApiWebhookPolicy }> {
  const list = webhooksPath(project);
  const policy = await findIn<ApiWebhookPolicy>(server, list, (each) => each.name === name);
  if (policy !== null) return { path: `${list}/${policy.id}`, policy: policy as ApiWebhookPolicy };
  throw new CommandFailure(
    project === systemOwner
      ? `the system has no webhook ${name}; see: sampan webhook system list`
      : `webhook ${name} not found in project ${project}; see: sampan webhook list ${project}`,
  );
}
