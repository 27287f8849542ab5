// The route through which an import reserves the IDs that objects have at its source.

import { actorOf, commitFailed, failed, reply, route } from "../../access/index.ts";
import { importedIdStatesSchema, importedIdsSchema, reserveIds } from "../../base/index.ts";

export const importedIdRoutes = [
  route({
    operation: "sampanReserveImportedIds",
    method: "PUT",
    path: "/api/v2.0/imports/ids",
    access: { system: "configuration:update" },
    // It only records the progress of an import, whose effects have their own entries.
    audit: null,
    schema: { body: importedIdsSchema, reply: importedIdStatesSchema },
    async handle({ store }, { body, identity }) {
      if ([body.source, ...body.objects.map(({ id }) => id)].some((text) => /[^ -~]/.test(text)))
        return failed("bad-request", "the source and the IDs must be printable ASCII");
      const reserved = await reserveIds(store, body, actorOf(identity));
      return reserved.ok ? reply(200, reserved.value) : commitFailed(reserved.error);
    },
  }),
];
