// The status of the advisory feed, and updates on request. They need the permissions of scan-all,
// which also changes the reports of all projects.

import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiAdvisoryEcosystem,
  type ApiAdvisoryStatus,
  type ApiAdvisoryUpdate,
  type ApiAdvisoryUpdateQueued,
  advisoryStatusSchema,
  advisoryUpdateQueuedSchema,
  advisoryUpdateSchema,
  isoTime,
} from "../../base/index.ts";
import { type Advisories, feedOffReason } from "./advisories.job.ts";
import { readFeedRevision, readStaleDates } from "./advisories.store.ts";
import { dataTimesOf } from "./age.core.ts";
import { isRunning, requestUpdate, type UpdateState } from "./schedule.core.ts";
import { type Contents, listContents } from "./tables.store.ts";
import { changeUpdateState, listUpdateStates } from "./update-state.store.ts";

export const advisoryRoutes = [
  route({
    operation: "sampanAdvisoryStatus",
    method: "GET",
    path: "/api/v2.0/system/advisories",
    access: { system: "scan-all:read" },
    schema: { reply: advisoryStatusSchema },
    handle: getStatus,
  }),
  route({
    operation: "sampanUpdateAdvisories",
    method: "POST",
    path: "/api/v2.0/system/advisories/update",
    access: { system: "scan-all:create" },
    audit: "job",
    schema: { body: advisoryUpdateSchema, reply: advisoryUpdateQueuedSchema },
    handle: update,
  }),
];

async function getStatus(
  context: Context,
  _request: ApiRequest,
  advisories: Advisories,
): Promise<ApiReply<ApiAdvisoryStatus>> {
  const body = await read(context, async (reader): Promise<ApiAdvisoryStatus> => {
    const states = await listUpdateStates(reader);
    const [contents, stale] = await Promise.all([listContents(reader), readStaleDates(reader)]);
    const dataTimes = dataTimesOf(contents);
    return {
      feed: advisories.feed ?? "off",
      update_interval_seconds: advisories.updateIntervalMs / 1000,
      revision: await readFeedRevision(reader),
      ecosystems: [...states].map(([name, state]) => ({
        name,
        ...apiState(state, advisories.whyNotUpdated(name), context.env.clock.now()),
        ...apiContents(contents.get(name), dataTimes.get(name)),
        ...(name in stale ? { stale: true } : {}),
        skipped: state.skipped,
        ...(state.skippedExamples?.length ? { skipped_examples: [...state.skippedExamples] } : {}),
        ...(state.updatedMs === null ? {} : { update_time: isoTime(state.updatedMs) }),
      })),
    };
  });
  return reply(200, body);
}

function apiState(
  state: UpdateState,
  whyOff: string | null,
  nowMs: number,
): Pick<ApiAdvisoryEcosystem, "state" | "message" | "progress"> {
  const { requested, running, failure, updatedMs } = state;
  if (isRunning(state, nowMs)) {
    return { state: "updating", ...(running?.progress ? { progress: running.progress } : {}) };
  }
  if (whyOff !== null) return { state: "off", message: whyOff };
  if (requested !== null || running !== null) return { state: "queued" };
  if (failure === null) return { state: updatedMs === null ? "queued" : "ok" };
  return { state: failure.isMissing ? "missing" : "failed", message: failure.message };
}

function apiContents(
  contents: Contents | undefined,
  dataMs = 0,
): Pick<
  ApiAdvisoryEcosystem,
  "loaded" | "advisories" | "releases" | "newest_record_time" | "data_time"
> {
  if (!contents?.position) return { loaded: false, advisories: 0, releases: [] };
  return {
    loaded: true,
    advisories: contents.advisories,
    releases: Object.keys(contents.releases).sort(),
    newest_record_time: isoTime(contents.position.newestMs),
    data_time: isoTime(dataMs),
  };
}

/** Queues the updates and returns 202. The status shows their progress. */
async function update(
  context: Context,
  { body }: ApiRequest<unknown, unknown, ApiAdvisoryUpdate>,
  advisories: Advisories,
): Promise<ApiReply<ApiAdvisoryUpdateQueued>> {
  const { supportedEcosystems } = await import("@sampan/scanner/advisories");
  const names = new Set<string>();
  for (const given of body.ecosystems ?? []) {
    const name = supportedEcosystems.find((known) => known.toLowerCase() === given.toLowerCase());
    if (name === undefined) {
      const known = supportedEcosystems.join(", ");
      return failed(
        "bad-request",
        `unknown ecosystem ${JSON.stringify(given)}; use one of ${known}`,
      );
    }
    const why = advisories.whyNotUpdated(name);
    if (why !== null) return failed("precondition", `cannot update ${name}: ${why}`);
    names.add(name);
  }
  if (advisories.feed === null) return failed("precondition", `cannot update: ${feedOffReason}`);
  if (names.size === 0) {
    for (const name of (await read(context, listUpdateStates)).keys()) {
      if (advisories.whyNotUpdated(name) === null) names.add(name);
    }
  }
  for (const name of names) {
    await changeUpdateState(context.store, name, (state) =>
      requestUpdate(state, body.full === true),
    );
  }
  advisories.wake();
  const queued: ApiAdvisoryUpdateQueued = { ecosystems: [...names] };
  return reply(202, queued);
}
