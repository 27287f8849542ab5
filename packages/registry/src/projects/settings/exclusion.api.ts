// Refuses a new pattern for the repositories that need no signature if a rule could not have it either.

import { type ApiReply, type Context, failed, read } from "../../access/index.ts";
import type { Project } from "../../base/index.ts";
import { findRuleProblem } from "../../content/index.ts";

const key = "content_trust_excluded_repositories";

export async function denyExclusion(
  context: Context,
  { name, metadata }: Pick<Project, "name" | "metadata">,
  change: Readonly<Record<string, string | null>>,
): Promise<ApiReply | null> {
  const pattern = change[key];
  if (!pattern || pattern === metadata[key]) return null;
  const rule = { repositories: [{ pattern, excludes: false }], tags: [] };
  const problem = await read(context, (reader) => findRuleProblem(reader, name, rule));
  return problem === null ? null : failed("bad-request", `invalid ${key}: ${problem}`);
}
