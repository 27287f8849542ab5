// Shows and starts the scrub.

import { type ApiReply, reply, route } from "../../../access/index.ts";
import { type ApiScrub, isoTime, scrubSchema } from "../../../base/index.ts";
import { currentPass, nextStartMs, type Pass } from "./scrub.core.ts";
import { readScrub, requestScrub, type ScrubRecordDeps } from "./scrub.store.ts";

const path = "/api/v2.0/system/store/scrub";

export const scrubRoutes = [
  route({
    operation: "sampanGetScrub",
    method: "GET",
    path,
    access: { system: "garbage-collection:read" },
    schema: { reply: scrubSchema },
    handle: (_context, _request, deps: ScrubRecordDeps) => status(deps),
  }),
  route({
    operation: "sampanStartScrub",
    method: "POST",
    path,
    access: { system: "garbage-collection:create" },
    audit: "job",
    schema: { reply: scrubSchema },
    handle: (_context, _request, deps: ScrubRecordDeps) =>
      requestScrub(deps).then(() => status(deps)),
  }),
];

async function status(deps: ScrubRecordDeps): Promise<ApiReply<ApiScrub>> {
  const { state, settings, nowMs } = await readScrub(deps);
  const { last } = state;
  const running = currentPass(state);
  const nextMs = state.regular ? null : nextStartMs(state, settings.intervalMs, nowMs);
  const body: ApiScrub = {
    interval_seconds: settings.intervalMs / 1000,
    bytes_per_second: settings.bytesPerSecond,
    depth: settings.depth,
    ...(running && { running: apiPass(running) }),
    ...(last && { last: { ...apiPass(last), end_time: isoTime(last.endedMs) } }),
    ...(nextMs !== null && { next_time: isoTime(nextMs) }),
  };
  return reply(200, body);
}

function apiPass({ reason, depth, startedMs, checked, bytes, damaged, skipped }: Pass) {
  return { reason, depth, start_time: isoTime(startedMs), checked, bytes, damaged, skipped };
}
