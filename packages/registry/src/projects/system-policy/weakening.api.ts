// Refuses a change to a project's settings that goes below the minimums.

import { type ApiReply, type Context, failed, read } from "../../access/index.ts";
import {
  allowlistEnds,
  emptyAllowlist,
  type Project,
  type ProjectChange,
  readMinimums,
  whyWeaker,
} from "../../base/index.ts";

/** `project` is null for one that is being created. */
export async function denyWeakening(
  context: Context,
  project: Project | null,
  change: Pick<ProjectChange, "metadata" | "cveAllowlist">,
): Promise<ApiReply | null> {
  const before = project?.metadata ?? {};
  const entries = Object.entries({ ...before, ...change.metadata });
  const after = Object.fromEntries(
    entries.filter((each): each is [string, string] => each[1] !== null),
  );
  const listed = allowlistEnds(project?.cveAllowlist ?? emptyAllowlist);
  const ids = [...allowlistEnds(change.cveAllowlist ?? emptyAllowlist).keys()];
  const allowsMore = ids.some((id) => !listed.has(id));
  const reason = whyWeaker((await read(context, readMinimums)).metadata, {
    before,
    after,
    allowsMore,
  });
  return reason === null ? null : failed("precondition", reason);
}
