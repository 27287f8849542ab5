// The names that deletions leave behind: /api/v2.0/reserved-names. release.api.ts releases them.

import { ok } from "@sampan/env";
import { parseRepositoryName } from "@sampan/oci/model";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  pagedReply,
  pageOf,
  read,
  reply,
  route,
} from "../../access/index.ts";
import { arrayOf, parseProjectName, runTransaction } from "../../base/index.ts";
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
