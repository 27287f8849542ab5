// Runs the checks of the path from this machine to a registry.

import { bindChecks, type Finding, runChecks } from "@sampan/env/health";
import { createNodeClock } from "@sampan/env/node";
import { followTokenFlow } from "../admin/client/token-flow.ts";
import { proxyBodyLimit, tokenFlowChecks } from "./proxy.health.ts";

export async function checkTokenFlow(url: string): Promise<Finding[]> {
  return runChecks(createNodeClock(), bindChecks(await followTokenFlow(url), tokenFlowChecks));
}

export function checkBodyLimit(url: string): Promise<Finding[]> {
  return runChecks(createNodeClock(), bindChecks(url, [proxyBodyLimit]));
}
