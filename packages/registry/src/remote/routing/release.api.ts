// Releases a reserved or local name, so that upstreams may answer for it, or the host of a former mirror.

import { err, ok } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import { parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import {
  type ApiReply,
  actorOf,
  type Context,
  commitFailed,
  failed,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  findLocalName,
  findProject,
  heldHosts,
  isHeldHost,
  isReserved,
  mirrors,
  parseMirrorHost,
  parseProjectName,
  runTransaction,
  setLocalName,
  unreserveName,
} from "../../base/index.ts";
import { findRepository, noteForJournal, repositoriesRange } from "../../content/index.ts";
import { auditName, invalidName, type NameRequest, nameQuery } from "./overrides.api.ts";
import { isOverridden, overrides } from "./overrides.store.ts";

export const releaseRoute = route({
  operation: "sampanReleaseName",
  method: "DELETE",
  path: "/api/v2.0/reserved-names",
  access: { system: "project:create" },
  audit: "configuration",
  schema: { query: nameQuery },
  handle: release,
});

async function release(context: Context, request: NameRequest): Promise<ApiReply> {
  const { name } = request.query;
  const [parsed, host] = [parseRepositoryName(name), parseMirrorHost(name)];
  if (!parsed.ok && host === null) return invalidName();
  const by = { actor: actorOf(request.identity), occurredMs: context.env.clock.now() };
  const released = await runTransaction<null, { readonly code: "not-deleted" }>(
    context.store,
    async (transaction, attempt) => {
      // A project may be named like a host. One request releases only one of them.
      const isReleased =
        (parsed.ok && (await releaseName(transaction, parsed.value))) ||
        (host !== null && (await releaseHost(transaction, host)));
      if (!isReleased) return attempt.mayBeDone ? ok(null) : err({ code: "not-deleted" });
      auditName(transaction, by, `${name}: name released`);
      return ok(null);
    },
  );
  if (released.ok) return reply(200, null);
  if (released.error.code !== "not-deleted") return commitFailed(released.error);
  const project = parseProjectName(name);
  if (project !== null && (await read(context, (reader) => findProject(reader, project)))) {
    const reason = (await read(context, (reader) => findLocalName(reader, project)))
      ? "the project must be empty and have no override"
      : "delete the project first";
    return failed("not-found", `cannot release ${name}: ${reason}`);
  }
  return failed(
    "not-found",
    `${name} is not the reserved name of a deleted project or repository, or of a former member or mirror`,
  );
}

async function releaseName(transaction: Transaction, name: RepositoryName): Promise<boolean> {
  const project = parseProjectName(name);
  const isLocal = project !== null && (await findLocalName(transaction, project)) !== null;
  if (!isLocal && !(await isReserved(transaction, name))) return false;
  if (project === null) {
    if ((await findRepository(transaction, name)) !== null) return false;
  } else {
    if ((await findProject(transaction, project)) !== null) {
      // Repositories under a local name were never compared with the mirror's.
      const range = repositoriesRange(project, null);
      const used = await transaction.scan(range, { limit: 1, keysOnly: true });
      if (!isLocal || used.length > 0 || (await isOverridden(transaction, name))) return false;
    }
    await setLocalName(transaction, project, null);
    noteForJournal(transaction, { type: "project", project });
  }
  unreserveName(transaction, name);
  overrides.delete(transaction, name);
  return true;
}

async function releaseHost(transaction: Transaction, host: string): Promise<boolean> {
  if (!(await isHeldHost(transaction, host)) || (await mirrors.get(transaction, host)))
    return false;
  heldHosts.delete(transaction, host);
  return true;
}
