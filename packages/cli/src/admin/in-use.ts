// Names the running images that a deletion would take, and asks before it.

import type { ApiInUse } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printable, warn } from "../output.ts";
import { confirm } from "./client/results.ts";
import type { ApiResponse } from "./client/server-client.ts";
import type { Call } from "./client/verb.ts";
import { counted } from "./retention/policy.ts";

/**
 * Returns a line for each image, or none if nothing runs. Harbor has no such route, and a robot may have
 * the permission to delete but not to read.
 */
export async function runningLines(...asked: Promise<ApiResponse>[]): Promise<string[]> {
  const answers = await Promise.all(asked);
  const failed = answers.find(({ status }) => status >= 500 || status === 429);
  if (failed !== undefined) {
    throw new CommandFailure(
      `cannot check which images are running: the server returned ${failed.status}; try again`,
    );
  }
  return answers.flatMap(({ status, body }) => {
    const { images = [], total = 0 } = ((status === 200 && body) || {}) as Partial<ApiInUse>;
    const more = total - images.length;
    return [...images.map(lineOf), ...(more > 0 ? [`${more} more images are running.`] : [])];
  });
}

function lineOf({
  repository,
  digest,
  nodes,
  node_names: names,
}: ApiInUse["images"][number]): string {
  const more = names && names.length < nodes ? ` and ${nodes - names.length} more` : "";
  const where = names ? `: ${names.join(", ")}${more}` : "";
  return printable(`${repository}@${digest} is running on ${counted(nodes, "node")}${where}.`);
}

/** Asks if an image runs, or if `isNeeded`. With --yes, the running images become warnings. */
export async function confirmDeletion(
  call: Call<{ readonly yes?: boolean }>,
  what: string,
  {
    running,
    isNeeded = true,
  }: { readonly running: readonly string[]; readonly isNeeded?: boolean },
): Promise<void> {
  if (call.options.yes === true) for (const line of running) warn(call.terminal, line);
  else if (isNeeded || running.length > 0) await confirm(call, [...running, what].join("\n"));
}

/** Returns the condition that limits a deletion to what was confirmed. `--yes` confirms whatever exists. */
export function ifShown<Condition>(
  call: Call<{ readonly yes?: boolean }>,
  condition: Condition,
): Condition | undefined {
  return call.options.yes === true ? undefined : condition;
}
