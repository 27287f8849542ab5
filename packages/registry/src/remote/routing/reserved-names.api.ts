// The names that deletions leave behind: /api/v2.0/reserved-names. release.api.ts releases them.

import { ok } from "@sampan/env";
import { parseRepositoryName } from "@sampan/oci/model";
import { commitFailed, failed } from "../../access/api/failure.ts";
import { pagedReply, pageOf } from "../../access/api/paging.ts";
import type { ApiReply, ApiRequest, Context } from "../../access/api/route.ts";
import { read, reply, route } from "../../access/api/route.ts";
import { actorOf } from "../../access/auth/auth.ts";
import { parseProjectName } from "../../base/core/project-name.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { arrayOf } from "../../base/schema/index.ts";
import { auditName, invalidName, listQuery, nameQuery } from "./overrides.api.ts";
import {
  addReservation,
  listReservations,
  type Reservation,
  reservationKinds,
} from "./reservations.store.ts";

const common = { path: "/api/v2.0/reserved-names", access: { system: "project:create" } } as const;
const reservation = {
  type: "object",
  required: ["kind", "name"],
  properties: { kind: { type: "string", enum: reservationKinds }, ...nameQuery.properties },
} as const;

/** Each page reads all names, and there is one for every deleted repository. */
const largePages = {
  ...listQuery,
  properties: {
    ...listQuery.properties,
    page_size: { ...listQuery.properties.page_size, maximum: 25_000 },
  },
} as const;

export const reservedNameRoutes = [
  route({
    ...common,
    operation: "sampanListReservedNames",
    method: "GET",
    schema: { query: largePages, reply: arrayOf(reservation) },
    async handle(context, { url, query }) {
      const names = await read(context, listReservations);
      return pagedReply(url, query, { total: names.length, body: pageOf(names, query) });
    },
  }),
  route({
    ...common,
    operation: "sampanReserveName",
    method: "PUT",
    audit: "configuration",
    schema: { query: reservation },
    handle: reserve,
  }),
];

async function reserve(
  context: Context,
  { query, identity }: ApiRequest<unknown, Reservation>,
): Promise<ApiReply> {
  const { kind, name } = query;
  if (!parseRepositoryName(name).ok) return invalidName();
  if (kind === "members" && name.split("/").length !== 2)
    return failed("bad-request", "name must have the form VIRTUAL/PROJECT");
  if ((kind === "local" || kind === "routed") && parseProjectName(name) === null)
    return failed("bad-request", "name must be the name of a project");
  const by = { actor: actorOf(identity), occurredMs: context.env.clock.now() };
  const added = await runTransaction<null, never>(context.store, async (transaction) => {
    if (await addReservation(transaction, query))
      auditName(transaction, by, `${name}: name reserved`);
    return ok(null);
  });
  return added.ok ? reply(200, null) : commitFailed(added.error);
}
