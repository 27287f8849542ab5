// The hosts of former mirrors: /api/v2.0/reserved-hosts. release.api.ts releases them.

import { err, ok } from "@sampan/env";
import {
  type ApiReply,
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
import {
  arrayOf,
  heldHosts,
  isHeldHost,
  listReservedHosts,
  type MirrorExists,
  mirrors,
  parseMirrorHost,
  runTransaction,
} from "../../base/index.ts";
import { auditName, listQuery, type NameRequest, nameQuery } from "./overrides.api.ts";
import { mirrorExists } from "./settings.api.ts";

const common = { path: "/api/v2.0/reserved-hosts", access: { system: "project:create" } } as const;

export const reservedHostRoutes = [
  route({
    ...common,
    operation: "sampanListReservedHosts",
    method: "GET",
    schema: { query: listQuery, reply: arrayOf(nameQuery) },
    async handle(context, { url, query }) {
      const hosts = await read(context, listReservedHosts);
      return pagedReply(url, query, {
        total: hosts.length,
        body: pageOf(hosts, query).map((name) => ({ name })),
      });
    },
  }),
  route({
    ...common,
    operation: "sampanReserveHost",
    method: "PUT",
    audit: "configuration",
    schema: { query: nameQuery },
    handle: reserve,
  }),
];

async function reserve(context: Context, { query, identity }: NameRequest): Promise<ApiReply> {
  const host = parseMirrorHost(query.name);
  if (host === null)
    return failed("bad-request", "name must be HOST or HOST:PORT, such as quay.io");
  const by = { actor: actorOf(identity), occurredMs: context.env.clock.now() };
  const held = await runTransaction<null, MirrorExists>(context.store, async (transaction) => {
    const project = await mirrors.get(transaction, host);
    if (project !== null) return err({ code: "mirror-exists", host, project });
    if (await isHeldHost(transaction, host)) return ok(null);
    heldHosts.put(transaction, host, true);
    auditName(transaction, by, `${host}: host reserved`);
    return ok(null);
  });
  if (held.ok) return reply(200, null);
  return held.error.code === "mirror-exists" ? mirrorExists(held.error) : commitFailed(held.error);
}
