// Storage endpoints that Harbor does not have: the garbage collector's status and the integrity
// check. They are under /api/v2.0/system, like Harbor's garbage collection.

import { read, reply, route } from "../../access/index.ts";
import {
  type ApiGcStatus,
  type ApiStoreCheck,
  gcStatusSchema,
  isoTime,
  storeCheckSchema,
} from "../../base/index.ts";
import { countWork, type StageStatus } from "../../content/index.ts";
import type { StoreCheck } from "./check.ts";

const afterQuery = {
  type: "object",
  properties: { after: { type: "string", maxLength: 512 } },
} as const;

export interface StorageDeps {
  readonly check: StoreCheck;
  /** The grace period of garbage collection. */
  readonly graceMs: number;
}

export const storageRoutes = [
  route({
    operation: "sampanGcStatus",
    method: "GET",
    path: "/api/v2.0/system/gc/status",
    access: { system: "garbage-collection:read" },
    schema: { reply: gcStatusSchema },
    async handle(context, _request, { graceMs }: StorageDeps) {
      const body = await read(context, async (reader): Promise<ApiGcStatus> => {
        const freed = await countWork(reader, "freed");
        const linked = await countWork(reader, "linked");
        const condemned = await countWork(reader, "condemned");
        return {
          grace_seconds: graceMs / 1000,
          to_look_at: apiStage(freed),
          young: apiStage(linked),
          condemned: apiStage(condemned),
        };
      });
      return reply(200, body);
    },
  }),
  route({
    operation: "sampanCheckStore",
    method: "POST",
    path: "/api/v2.0/system/store/check",
    access: { system: "garbage-collection:create" },
    audit: null,
    // It changes no content, and a move of the blobs is verified before pushes resume.
    evenReadOnly: true,
    schema: { query: afterQuery, reply: storeCheckSchema },
    async handle(_context, request, { check }: StorageDeps) {
      const page = await check.page(request.query.after ?? null);
      const { checked, bytes, findings, next } = page;
      const body: ApiStoreCheck = { checked, bytes, findings: [...findings], next };
      return reply(200, body);
    },
  }),
];

function apiStage(status: StageStatus): ApiGcStatus["condemned"] {
  const { links, blobs, manifests, bytes, oldestMs, isWhole } = status;
  const oldest = oldestMs === null ? {} : { oldest: isoTime(oldestMs) };
  return { links, blobs, manifests, bytes, complete: isWhole, ...oldest };
}
