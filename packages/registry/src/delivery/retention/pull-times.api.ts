// Tells a registry that replicates its deletions to this one which artifacts are in use here, and at the
// replicas that this one passes the deletions on to. Ages are sent, so the clocks need not agree.

import type { Digest } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  read,
  reply,
  route,
} from "../../access/index.ts";
import { Ages, type ApiPullTimes, askedSitesMax, pullTimesSchema } from "../../base/index.ts";
import {
  atLatest,
  type CandidatePage,
  listCandidates,
  listRunningIn,
  type RepositoryParams,
  repositoryParams,
  repositoryPath,
  resolveRepository,
} from "../../content/index.ts";
import type { Connect } from "../../remote/index.ts";
import { createReplicaPulls } from "./replica-pulls.ts";

interface Deps {
  readonly connect: Connect;
  readonly flushPulls: (sinceMs: number) => Promise<void>;
}

/** A longer list is reported as incomplete. */
const pullsMax = 100_000;
const bytesPerPull = 110;
/** The requests of a run over many repositories share the writes of the collected pulls. */
const pullsAgeMsMax = 1_000;

const query = {
  type: "object",
  properties: {
    asked: { type: "string", pattern: "^[0-9a-f,]*$", maxLength: 17 * askedSitesMax },
    only_running: { type: "boolean" },
  },
} as const;

export const pullTimesRoutes = [
  route({
    operation: "sampanListPullTimes",
    method: "GET",
    path: `${repositoryPath}/pull-times`,
    // Every login that replicates may push, and an anonymous caller must not cause requests to replicas.
    access: { project: "repository:push" },
    schema: { params: repositoryParams, query, reply: pullTimesSchema },
    handle: listPullTimes,
  }),
];

async function listPullTimes(
  context: Context,
  request: ApiRequest<RepositoryParams, XStatic<typeof query>>,
  { connect, flushPulls }: Deps,
): Promise<ApiReply<ApiPullTimes>> {
  const { env, store } = context;
  const found = await read(context, (reader) => resolveRepository(reader, request));
  if (!found.ok) return found.error;
  const { name } = found.value.repository;
  const asked = (request.query.asked ?? "").split(",").filter(Boolean);
  const onlyRunning = request.query.only_running === true;
  const replicas = await createReplicaPulls(env, { store, connect })(name, { asked, onlyRunning });
  if (replicas === null) return reply(200, { pulls: [], complete: true, asked });
  const list = async (state: "running" | "stopped"): Promise<string[]> =>
    [...replicas[state].union(await listRunningIn(store, name, state))].slice(0, pullsMax);
  const [running, stopped] = await Promise.all([list("running"), list("stopped")]);
  const inUse = { running, ...(stopped.length > 0 && { stopped }) };
  if (onlyRunning)
    return reply(200, { pulls: [], ...inUse, complete: false, asked: [...replicas.asked] });

  await flushPulls(env.clock.monotonic() - pullsAgeMsMax);
  const ages = new Ages(env.clock);
  await read(context, (reader) => ages.load(reader));
  const nowMs = env.clock.now();
  const agesMs = new Map([...replicas.pulledMs].map(([digest, ms]) => [digest, nowMs - ms]));
  let after: Digest | null = null;
  do {
    const page: CandidatePage = await read(context, (at) => listCandidates(at, name, after));
    for (const { digest, pulledMs } of page.candidates.map((each) => atLatest(ages, each))) {
      if (pulledMs > 0)
        agesMs.set(digest, Math.min(ages.ageOf(pulledMs), agesMs.get(digest) ?? nowMs));
    }
    request.reserve(Math.min(agesMs.size, pullsMax) * bytesPerPull);
    after = page.next;
  } while (after !== null && agesMs.size <= pullsMax);
  const body: ApiPullTimes = {
    pulls: [...agesMs]
      .slice(0, pullsMax)
      .map(([digest, ms]) => ({ digest, age_ms: Math.max(Math.floor(ms), 0) })),
    ...inUse,
    // A replicated deletion does not name its rule, so it would reach the replicas without pull times.
    complete: replicas.isComplete && replicas.uncounted.length === 0 && agesMs.size <= pullsMax,
    asked: [...replicas.asked],
  };
  return reply(200, body);
}
