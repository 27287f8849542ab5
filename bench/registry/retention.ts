// Creates retention policies and rules through the API.

import { largeRepository } from "./management-seed.ts";
import { type Client, callApi } from "./requests.ts";

/** Gives the large repository's project a policy without rules, and returns its path. */
export async function createPolicy(client: Client): Promise<string> {
  const project = () => callApi(client, "GET", `projects/${largeRepository.split("/")[0]}`);
  const scope = { level: "project", ref: (await project()).project_id };
  await callApi(client, "POST", "retentions", { scope });
  return `retentions/${(await project()).metadata.retention_id}`;
}

export function ruleOf(
  template: string,
  amount: number,
  tags = { decoration: "matches", pattern: "**" },
) {
  return {
    template,
    params: { [template]: amount },
    tag_selectors: [tags],
    scope_selectors: { repository: [{ decoration: "repoMatches", pattern: "**" }] },
  };
}
