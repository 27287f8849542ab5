// The option that prints a robot's new secret as a Kubernetes Secret.

import { rejectUnused } from "../../input.ts";
import type { Call, VerbOption } from "../client/verb.ts";

export interface PullSecretOptions {
  readonly kubernetesSecret?: boolean;
}

export const pullSecretOption: VerbOption = {
  flags: "--kubernetes-secret",
  means: "print an image pull Secret, for kubectl apply",
};

/**
 * Returns the host that pods pull from, or null without the option. Call it before the secret is made,
 * because a failure afterwards would lose the secret.
 */
export async function pullSecretHost({
  server,
  options,
}: Call<PullSecretOptions>): Promise<string | null> {
  if (options.kubernetesSecret !== true) return null;
  rejectUnused({ "--json": options.json, "--quiet": options.quiet }, "with --kubernetes-secret");
  const { body } = await server.demand("GET /systeminfo");
  return body.registry_url ?? new URL(server.url).host;
}
