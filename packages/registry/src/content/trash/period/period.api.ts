// A shorter period purges entries, so setting one needs the permission of a purge.

import {
  type ApiRequest,
  authorize,
  type Context,
  failed,
  projectIn,
  read,
} from "../../../access/index.ts";
import { purgeAccess } from "../entries/permanent.api.ts";
import { keptMsOf, readTrashPeriod } from "./period.store.ts";

/** Returns the denial of a change to the project's metadata, or null. A null value removes its key. */
export async function denyShorterPeriod(
  context: Context,
  request: ApiRequest,
  change: Readonly<Record<string, string | null>>,
) {
  const value = change["trash_retention"];
  if (value === undefined) return null;
  const project = projectIn(request);
  const changed = { ...project, metadata: { trash_retention: value ?? "default" } };
  const before = await read(context, (reader) => readTrashPeriod(reader, project));
  const after = await read(context, (reader) => readTrashPeriod(reader, changed));
  if (after.periodMs >= before.periodMs && keptMsOf(after, 0) >= keptMsOf(before, 0)) return null;
  const asked = { identity: request.identity, project: project.id, isName: false };
  if ((await authorize(context, purgeAccess, asked)).ok) return null;
  return failed(
    "forbidden",
    `shortening trash_retention purges entries, so it needs the permission ${purgeAccess.project}`,
  );
}
