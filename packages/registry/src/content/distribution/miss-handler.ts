// The extension point for projects that fetch missing content from elsewhere. A project's miss handler
// gets every authorized request, because it may also have to revalidate a hit or refuse a push. Other
// projects pay one lookup in memory. Hot path.

import { mediaTypes, type ProbeMiss, probeHeader, type RepositoryName } from "@sampan/oci/model";
import { projectOf } from "../../base/index.ts";
import type {
  DistributionAuth,
  DistributionContext,
  FindMissHandler,
  MissHandler,
  RepositoryRoute,
} from "./context.ts";
import { getBlob, isRangeRead } from "./endpoints/blobs.ts";
import { getReferrers, indexOf } from "./endpoints/referrers.ts";
import { failureReply, jsonReply, type Reply, tryAgainReply } from "./reply.ts";
import { type Call, isProbe } from "./request.ts";

export function dispatch(
  context: DistributionContext,
  route: RepositoryRoute,
  call: Call,
): Reply | Promise<Reply> {
  const checking = context.deletions.isBeingDeleted(call.repository);
  if (checking === false) return handle(context, route, call);
  return checking.then((isDeleted) => (isDeleted ? handleDeleted : handle)(context, route, call));
}

/** A pull through a miss handler stores what it fetches, so it waits like a push. */
async function handleDeleted(
  context: DistributionContext,
  route: RepositoryRoute,
  call: Call,
): Promise<Reply> {
  const { repository } = call;
  const project = projectOf(repository);
  if (route.needs === "pull" && project !== null && !(await context.findMissHandler?.(project))) {
    // Running containers keep their layers.
    if (route.handle === getBlob && isRangeRead(call)) return getBlob(context, call);
    // To a client, a 404 for referrers means that the registry lacks that API.
    if (route.handle === getReferrers)
      return jsonReply(200, JSON.stringify(indexOf([])), [], mediaTypes.ociIndex);
    const reply = failureReply("name-unknown", { detail: { name: repository } });
    return isProbe(call.request) ? withProbeMiss(reply, "absent") : reply;
  }
  return afterDeletion(context, repository, () => handle(context, route, call));
}

/** Finishes the repository's deletion, if it has one, and then calls `respond`. Read-only mode pauses it. */
export async function afterDeletion(
  context: Pick<DistributionContext, "deletions"> & {
    readonly auth: Pick<DistributionAuth, "configuration"> | null;
  },
  repository: RepositoryName,
  respond: () => Reply | Promise<Reply>,
): Promise<Reply> {
  if (!(await context.deletions.isBeingDeleted(repository))) return respond();
  if ((await context.auth?.configuration())?.read_only === true) {
    return tryAgainReply("the repository is being deleted, which read-only mode has paused");
  }
  const finished = await context.deletions.finish(repository);
  if (finished.ok) return respond();
  return tryAgainReply("the repository is still being deleted; try again");
}

function handle(
  context: DistributionContext,
  route: RepositoryRoute,
  call: Call,
): Reply | Promise<Reply> {
  const project = projectOf(call.repository);
  const found = project === null ? null : (context.findMissHandler?.(project) ?? null);
  if (found === null) return handleStored(context, route, call);
  return Promise.resolve(found).then((handler) =>
    handler === null ? handleStored(context, route, call) : handler(context, route, call),
  );
}

function handleStored(
  context: DistributionContext,
  route: RepositoryRoute,
  call: Call,
): Reply | Promise<Reply> {
  const reply = route.handle(context, call);
  if (!isProbe(call.request)) return reply;
  return Promise.resolve(reply).then((given) => withProbeMiss(given, "absent"));
}

/** Tells a supernode whether a 404 is a reason to stop serving its cached copy. */
export function withProbeMiss(reply: Reply, miss: ProbeMiss): Reply {
  return reply.status === 404
    ? { ...reply, headers: [...reply.headers, probeHeader, miss] }
    : reply;
}

/** The handler of a virtual project, which stores nothing. Its pulls are resolved before they get here. */
export const refuseChanges: MissHandler = (context, route, call) => {
  if (route.needs === "pull") return route.handle(context, call);
  const action = route.needs === "push" ? "push to" : "delete from";
  const message = `cannot ${action} ${projectOf(call.repository)}: it is a virtual project; use a member`;
  return failureReply("denied", { message });
};

/** For callers in this process, which read only what is stored but may not push either. */
export function forPushesOnly(find: FindMissHandler | undefined): FindMissHandler {
  return async (project) => {
    const handler = (await find?.(project)) ?? null;
    if (handler === null) return null;
    return (context, route, call) =>
      route.needs === "push" ? handler(context, route, call) : route.handle(context, call);
  };
}
