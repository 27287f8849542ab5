// Releases the name of a deleted project or repository, so that upstreams may answer for it.

import { err, ok } from "@sampan/env";
import { parseRepositoryName } from "@sampan/oci/model";
import { actorOf } from "../../auth/auth.ts";
import { findRepository } from "../../content/repositories/repositories.ts";
import { parseProjectName } from "../../core/project-name.ts";
import { commitFailed, failed } from "../../management/failure.ts";
import { type ApiReply, type Context, type Route, reply } from "../../management/route.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { findProject } from "../projects/projects.store.ts";
import { isReserved, reservedNameKey } from "./names.store.ts";
import { auditName, invalidName, type NameRequest, nameQuery } from "./overrides.api.ts";
import { overrideKey } from "./overrides.store.ts";

export const releaseRoute: Route = {
  operation: "sampanReleaseName",
  method: "DELETE",
  path: "/api/v2.0/reserved-names",
  access: { system: "project:create" },
  schema: { query: nameQuery },
  handle: release,
};

async function release(context: Context, request: NameRequest): Promise<ApiReply> {
  const parsed = parseRepositoryName(request.query.name);
  if (!parsed.ok) return invalidName();
  const name = parsed.value;
  const project = parseProjectName(name);
  const by = { actor: actorOf(request.identity), occurredMs: context.env.clock.now() };
  const released = await runTransaction<null, { readonly code: "not-deleted" }>(
    context.store,
    async (transaction, attempt) => {
      const live = await (project === null
        ? findRepository(transaction, name)
        : findProject(transaction, project));
      if (live !== null || !(await isReserved(transaction, name))) {
        return attempt.mayBeDone ? ok(null) : err({ code: "not-deleted" });
      }
      transaction.delete(reservedNameKey(name));
      transaction.delete(overrideKey(name));
      auditName(transaction, by, `${name}: name released`);
      return ok(null);
    },
  );
  if (released.ok) return reply(200, null);
  if (released.error.code !== "not-deleted") return commitFailed(released.error);
  return failed("not-found", `${name} is not the reserved name of a deleted project or repository`);
}
