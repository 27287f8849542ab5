// Storage endpoints that Harbor does not have: the garbage collector's status and the integrity
// check. They are under /api/v2.0/system, like Harbor's garbage collection.

import type { ApiReply, ApiRequest, Context, Route } from "../../management/route.ts";
import { read, reply } from "../../management/route.ts";
import { isoTime } from "../../management/time.ts";
import type { ApiGcStatus, ApiStoreCheck } from "../../schema/index.ts";
import { gcStatusSchema, storeCheckSchema } from "../../schema/index.ts";
import { countWork, type StageStatus } from "../gc/collection-status.store.ts";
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

export const storageRoutes: readonly Route<StorageDeps>[] = [
  {
    operation: "sampanGcStatus",
    method: "GET",
    path: "/api/v2.0/system/gc/status",
    access: { system: "garbage-collection:read" },
    schema: { reply: gcStatusSchema },
    handle: gcStatus,
  },
  {
    operation: "sampanCheckStore",
    method: "POST",
    path: "/api/v2.0/system/store/check",
    access: { system: "garbage-collection:create" },
    schema: { query: afterQuery, reply: storeCheckSchema },
    handle: checkStore,
  },
];

async function gcStatus(
  context: Context,
  _request: ApiRequest,
  { graceMs }: StorageDeps,
): Promise<ApiReply> {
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
}

function apiStage(status: StageStatus): ApiGcStatus["condemned"] {
  const { links, blobs, manifests, bytes, oldestMs, isWhole } = status;
  const oldest = oldestMs === null ? {} : { oldest: isoTime(oldestMs) };
  return { links, blobs, manifests, bytes, complete: isWhole, ...oldest };
}

async function checkStore(
  _context: Context,
  request: ApiRequest<unknown, { readonly after?: string }>,
  { check }: StorageDeps,
): Promise<ApiReply> {
  const page = await check.page(request.query.after ?? null);
  const { checked, bytes, findings, next } = page;
  const body: ApiStoreCheck = { checked, bytes, findings: [...findings], next };
  return reply(200, body);
}
