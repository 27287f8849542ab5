// The routes of the import ledger.

import { commitFailed } from "../../management/failure.ts";
import { type ApiRequest, type Route, read, reply } from "../../management/route.ts";
import { currentTimestamp } from "../../meta/snapshot.ts";
import {
  type ApiImportLedger,
  importBacklogSchema,
  importLedgerSchema,
} from "../../schema/index.ts";
import { hasUnloggedEvents, listEntries, writeEntries } from "./ledger.store.ts";

const path = "/api/v2.0/system/import-ledger";

export const ledgerRoutes: readonly Route[] = [
  {
    operation: "sampanGetImportLedger",
    method: "GET",
    path,
    access: { system: "configuration:read" },
    schema: {
      query: { type: "object", properties: { after: { type: "string", maxLength: 512 } } },
      reply: importLedgerSchema,
    },
    async handle(context, { query }: ApiRequest<unknown, { readonly after?: string }>) {
      const entries = await read(context, (reader) => listEntries(reader, query.after || null));
      return reply(200, { entries });
    },
  },
  {
    operation: "sampanUpdateImportLedger",
    method: "PUT",
    path,
    access: { system: "configuration:update" },
    schema: { body: importLedgerSchema },
    async handle({ store }, { body }: ApiRequest<unknown, unknown, ApiImportLedger>) {
      const written = await writeEntries(store, body.entries);
      return written.ok ? reply(200, null) : commitFailed(written.error);
    },
  },
  {
    operation: "sampanGetImportBacklog",
    method: "GET",
    path: `${path}/backlog`,
    access: { system: "configuration:read" },
    schema: {
      query: { type: "object", properties: { before: importBacklogSchema.properties.before } },
      reply: importBacklogSchema,
    },
    async handle(context, { query }: ApiRequest<unknown, { readonly before?: string }>) {
      const before = BigInt(query.before ?? (await currentTimestamp(context.store)));
      const pending = await read(context, (snapshot) => hasUnloggedEvents(snapshot, before));
      return reply(200, { before: String(before), pending });
    },
  },
];
