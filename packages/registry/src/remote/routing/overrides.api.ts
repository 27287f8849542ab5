// Overrides: /api/v2.0/overrides.

import { ok } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import { parseRepositoryName } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  type ListReply,
  type PageQuery,
  pagedReply,
  pageQuery,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiOverride,
  arrayOf,
  createOutbox,
  isoTime,
  overrideSchema,
  runTransaction,
} from "../../base/index.ts";
import { overrides, pageOverrides } from "./overrides.store.ts";

const path = "/api/v2.0/overrides";
/** The permission that also sets up mirrors. */
const access = { system: "project:create" } as const;

export const nameQuery = {
  type: "object",
  required: ["name"],
  properties: { name: { type: "string", maxLength: 255 } },
} as const;
export type NameRequest = ApiRequest<unknown, XStatic<typeof nameQuery>>;

export const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { page: pageQuery.page, page_size: pageQuery.page_size },
} as const;

export const overrideRoutes = [
  route({
    operation: "sampanListOverrides",
    method: "GET",
    path,
    access,
    schema: { query: listQuery, reply: arrayOf(overrideSchema) },
    handle: list,
  }),
  route({
    operation: "sampanAddOverride",
    method: "PUT",
    path,
    access,
    audit: "configuration",
    schema: { query: nameQuery },
    handle: add,
  }),
  route({
    operation: "sampanRemoveOverride",
    method: "DELETE",
    path,
    access,
    audit: "configuration",
    schema: { query: nameQuery },
    handle: remove,
  }),
];

async function list(
  context: Context,
  request: ApiRequest<unknown, PageQuery>,
): Promise<ListReply<ApiOverride>> {
  const { page, page_size: limit } = request.query;
  const { overrides, total } = await read(context, (reader) =>
    pageOverrides(reader, { skip: Math.min((page - 1) * limit, 2 ** 31), limit }),
  );
  const body = overrides.map(
    ({ name, origin, actor, createdMs }): ApiOverride => ({
      name,
      origin,
      creator: actor,
      creation_time: isoTime(createdMs),
    }),
  );
  return pagedReply(request.url, request.query, { total, body });
}

/** Also confirms an override from the upgrade. */
async function add(context: Context, request: NameRequest): Promise<ApiReply> {
  const parsed = parseRepositoryName(request.query.name);
  if (!parsed.ok) return invalidName();
  const name = parsed.value;
  const by = { actor: actorOf(request.identity), occurredMs: context.env.clock.now() };
  const added = await runTransaction<null, never>(context.store, async (transaction) => {
    if ((await overrides.get(transaction, name))?.origin === "declared") return ok(null);
    overrides.put(transaction, name, {
      name,
      origin: "declared",
      actor: by.actor,
      createdMs: by.occurredMs,
    });
    auditName(transaction, by, `${name}: override added`);
    return ok(null);
  });
  return added.ok ? reply(200, null) : commitFailed(added.error);
}

async function remove(context: Context, request: NameRequest): Promise<ApiReply> {
  const parsed = parseRepositoryName(request.query.name);
  if (!parsed.ok) return invalidName();
  const name = parsed.value;
  const notFound = failed("not-found", `${name} has no override`);
  if ((await read(context, (reader) => overrides.get(reader, name))) === null) return notFound;
  const { checkOverrideRemoval } = await import("./contested-names.ts");
  const refusal = await checkOverrideRemoval(context, name);
  if (refusal !== null) return failed(refusal.code, refusal.message);
  const by = { actor: actorOf(request.identity), occurredMs: context.env.clock.now() };
  const removed = await runTransaction<null, never>(context.store, async (transaction) => {
    if ((await overrides.get(transaction, name)) === null) return ok(null);
    overrides.delete(transaction, name);
    auditName(transaction, by, `${name}: override removed`);
    return ok(null);
  });
  return removed.ok ? reply(200, null) : commitFailed(removed.error);
}

export function invalidName(): ApiReply {
  return failed("bad-request", "name must have the form PROJECT or PROJECT/REPOSITORY");
}

export function auditName(
  transaction: Transaction,
  by: { readonly actor: string; readonly occurredMs: number },
  name: string,
): void {
  const change = { resource: "project", operation: "update", name, project: null } as const;
  createOutbox(transaction, by).add({ type: "managed", ...change });
}
