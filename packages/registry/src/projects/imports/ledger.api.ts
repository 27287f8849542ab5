// The routes of the import ledger.

import { commitFailed, read, reply, route } from "../../access/index.ts";
import { currentTimestamp, importBacklogSchema, importLedgerSchema } from "../../base/index.ts";
import { hasUnloggedEvents, listEntries, writeEntries } from "./ledger.store.ts";

const path = "/api/v2.0/system/import-ledger";

export const ledgerRoutes = [
  route({
    operation: "sampanGetImportLedger",
    method: "GET",
    path,
    access: { system: "configuration:read" },
    schema: {
      query: { type: "object", properties: { after: { type: "string", maxLength: 512 } } },
      reply: importLedgerSchema,
    },
    async handle(context, { query }) {
      const entries = await read(context, (reader) => listEntries(reader, query.after || null));
      return reply(200, { entries });
    },
  }),
  route({
    operation: "sampanUpdateImportLedger",
    method: "PUT",
    path,
    access: { system: "configuration:update" },
    // It only records the progress of an import, whose effects have their own entries.
    audit: null,
    schema: { body: importLedgerSchema },
    async handle({ store }, { body }) {
      const written = await writeEntries(store, body.entries);
      return written.ok ? reply(200, null) : commitFailed(written.error);
    },
  }),
  route({
    operation: "sampanGetImportBacklog",
    method: "GET",
    path: `${path}/backlog`,
    access: { system: "configuration:read" },
    schema: {
      query: { type: "object", properties: { before: importBacklogSchema.properties.before } },
      reply: importBacklogSchema,
    },
    async handle(context, { query }) {
      const before = BigInt(query.before ?? (await currentTimestamp(context.store)));
      const pending = await read(context, (snapshot) => hasUnloggedEvents(snapshot, before));
      return reply(200, { before: String(before), pending });
    },
  }),
];
