// The route through which an import reserves the IDs that objects have at its source.

import { actorOf } from "../../auth/auth.ts";
import { commitFailed, failed } from "../../management/failure.ts";
import { type ApiRequest, type Route, reply } from "../../management/route.ts";
import {
  type ApiImportedIds,
  importedIdStatesSchema,
  importedIdsSchema,
} from "../../schema/index.ts";
import { reserveIds } from "./ids.store.ts";

export const importedIdRoutes: readonly Route[] = [
  {
    operation: "sampanReserveImportedIds",
    method: "PUT",
    path: "/api/v2.0/imports/ids",
    access: { system: "configuration:update" },
    schema: { body: importedIdsSchema, reply: importedIdStatesSchema },
    async handle({ store }, { body, identity }: ApiRequest<unknown, unknown, ApiImportedIds>) {
      if ([body.source, ...body.objects.map(({ id }) => id)].some((text) => /[^ -~]/.test(text)))
        return failed("bad-request", "the source and the IDs must be printable ASCII");
      const reserved = await reserveIds(store, body, actorOf(identity));
      return reserved.ok ? reply(200, reserved.value) : commitFailed(reserved.error);
    },
  },
];
