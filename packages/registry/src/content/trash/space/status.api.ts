// The routes that report the period and the size of a recycle bin.

import {
  type ApiReply,
  type ApiRequest,
  type Context,
  projectParams,
  read,
  reply,
  route,
} from "../../../access/index.ts";
import {
  type ApiTrashPeriod,
  type ApiTrashStatus,
  formatTrashPeriod,
  trashPeriodSchema,
  trashStatusSchema,
} from "../../../base/index.ts";
import { readMinAgeMs, readTrashPeriod } from "../period/period.store.ts";
import type { ReadUsage } from "./usage-cache.ts";

export const statusRoutes = [
  route({
    operation: "sampanGetSystemTrashStatus",
    method: "GET",
    path: "/api/v2.0/system/trash/status",
    access: { system: "garbage-collection:read" },
    schema: { reply: trashStatusSchema },
    handle: getStatus,
  }),
  route({
    operation: "sampanGetSystemTrashPeriod",
    method: "GET",
    path: "/api/v2.0/system/trash/period",
    access: { system: "garbage-collection:read" },
    schema: { reply: trashPeriodSchema },
    handle: async (context, request) => reply(200, await periodOf(context, request)),
  }),
  route({
    operation: "sampanGetTrashStatus",
    method: "GET",
    path: "/api/v2.0/projects/:project/trash/status",
    access: { project: "repository:push" },
    schema: { params: projectParams, reply: trashStatusSchema },
    handle: getStatus,
  }),
  route({
    operation: "sampanGetTrashPeriod",
    method: "GET",
    path: "/api/v2.0/projects/:project/trash/period",
    access: { project: "artifact:list", filtered: true },
    schema: { params: projectParams, reply: trashPeriodSchema },
    handle: async (context, request) => reply(200, await periodOf(context, request)),
  }),
];

function periodOf(context: Context, { project }: ApiRequest): Promise<ApiTrashPeriod> {
  return read(context, async (reader) => {
    const { periodMs, source } = await readTrashPeriod(reader, project);
    return {
      retention: formatTrashPeriod(periodMs),
      retention_seconds: periodMs / 1000,
      guaranteed_seconds: Math.min(periodMs, await readMinAgeMs(reader)) / 1000,
      retention_source: source,
      system_retention: formatTrashPeriod((await readTrashPeriod(reader, null)).periodMs),
    };
  });
}

async function getStatus(
  context: Context,
  request: ApiRequest,
  readUsage: ReadUsage,
): Promise<ApiReply<ApiTrashStatus>> {
  const usage = await readUsage(request.project?.id ?? null);
  const status: ApiTrashStatus = {
    ...(await periodOf(context, request)),
    entries: usage.entries,
    size: usage.bytes,
    reclaimable_size: usage.reclaimableBytes,
    complete: usage.isComplete,
  };
  return reply(200, status);
}
