// The /v2/ API without sockets: it turns a request into a reply. It matches the route, parses the
// repository name, authorizes, calls the handler and maps I/O failures to OCI errors. Hot path.

import { AssertionError, type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { MemorySpentError } from "@sampan/env/memory";
import { StoreError } from "@sampan/kv/txn";
import { isOllamaDownload, parseRepositoryName } from "@sampan/oci/model";
import type { Identity, Need } from "../../access/index.ts";
import type { RepositoryAction } from "../../base/index.ts";
import { authFailure, callerOf } from "./authorization.ts";
import { adaptRefusal } from "./client-refusals.ts";
import type {
  DistributionContext,
  RepositoryNeed,
  RepositoryRoute,
  Resolution,
} from "./context.ts";
import { getBlob } from "./endpoints/blobs.ts";
import { offeringDeltas } from "./endpoints/deltas.ts";
import { noteFailedPull } from "./failed-pulls.ts";
import { createMatcher, type Match } from "./matcher.ts";
import { dispatch } from "./miss-handler.ts";
import {
  diskFullReply,
  failureReply,
  type Reply,
  storageUnavailableReply,
  tryAgainReply,
} from "./reply.ts";
import type { DistributionRequest } from "./request.ts";
import { type RegistryRoute, routes } from "./routes.ts";

export interface Distribution {
  match(method: string, path: string): Match;
  /** Rejects only if the client is gone (`aborted`, `stalled`) or an invariant is broken. */
  answer(match: Match, request: DistributionRequest): Promise<Reply>;
}

const actions: Readonly<Record<RepositoryNeed, readonly RepositoryAction[]>> = {
  pull: ["pull"],
  push: ["pull", "push"],
  delete: ["delete"],
};
const versionNeed: Need = { type: "version" };
const catalogNeed: Need = { type: "catalog" };
const direct: Resolution = { isAlias: false, serve: dispatch };
/** The identity when authentication is disabled. */
const anyone: Identity = { type: "anonymous" };

export function createDistribution(context: DistributionContext): Distribution {
  return {
    match: createMatcher(routes),
    async answer(match: Match, request: DistributionRequest): Promise<Reply> {
      try {
        const reply = await answerMatch(context, match, request);
        const isRefusal = reply.status === 401 || reply.status === 403;
        if (isRefusal) return adaptRefusal(reply, match, request);
        return context.deltas === undefined ? reply : offeringDeltas(request, reply);
      } catch (error) {
        await noteFailedPull(context, match, error);
        return { ...replyToFailure(context.env, request, error), cause: errorMessage(error) };
      }
    },
  };
}

function answerMatch(
  context: DistributionContext,
  match: Match,
  request: DistributionRequest,
): Reply | Promise<Reply> {
  switch (match.type) {
    case "no-path":
      return failureReply("name-unknown", { message: "no such endpoint" });
    case "bad-path":
      return failureReply("name-invalid", {
        message: "the request path has invalid percent-encoding",
      });
    case "no-method":
      return failureReply("unsupported", { headers: ["Allow", match.allowed.join(", ")] });
    case "route": {
      const { route } = match;
      if (route.needs === "version" || route.needs === "catalog") {
        return answerRegistry(context, route as RegistryRoute, request);
      }
      return answerRepository(context, route as RepositoryRoute, { match, request });
    }
  }
}

async function answerRegistry(
  context: DistributionContext,
  route: RegistryRoute,
  request: DistributionRequest,
): Promise<Reply> {
  if (context.auth === null) return route.handle(context, request, anyone);
  const need = route.needs === "version" ? versionNeed : catalogNeed;
  const checked = await context.auth.check(callerOf(request), need);
  if (!checked.ok) return authFailure(checked.error);
  return route.handle(context, request, checked.value);
}

interface Found {
  readonly match: Match & { readonly type: "route" };
  readonly request: DistributionRequest;
}

async function answerRepository(
  context: DistributionContext,
  route: RepositoryRoute,
  found: Found,
): Promise<Reply> {
  const { request } = found;
  const { name, argument } = found.match;
  const parsed = parseRepositoryName(name);
  if (!parsed.ok) return failureReply(parsed.error, { detail: { name: name.slice(0, 255) } });
  const repository = parsed.value;
  const skipsChallenge = route.handle === getBlob && isOllamaDownload(request.query);
  // Without credentials, every name gets the same challenge.
  const isChallenged =
    context.auth !== null && request.headers.authorization === undefined && !skipsChallenge;
  // This comes before the authorization, because the replay of the journal may close the project.
  const passing = !isChallenged && context.purges?.pass(repository);
  if (passing) await passing;
  const resolving =
    route.needs === "pull" && !isChallenged && context.resolveName?.(repository, request);
  const { isAlias, serve } = (resolving && (await resolving)) || direct;
  if (context.auth === null) {
    return serve(context, route, { request, repository, argument, identity: anyone });
  }
  const need: Need = { type: "repository", repository, actions: actions[route.needs], isAlias };
  const checking = context.auth.check(callerOf(request, skipsChallenge), need);
  const checked = checking instanceof Promise ? await checking : checking;
  if (!checked.ok) return authFailure(checked.error);
  return serve(context, route, { request, repository, argument, identity: checked.value });
}

/** The only place where store and I/O failures become responses. */
function replyToFailure(env: Env, request: DistributionRequest, error: unknown): Reply {
  if (error instanceof AssertionError) throw error;
  const code = error instanceof IoError ? errorCode(error) : null;
  if (code === "aborted" || code === "stalled") throw error;
  const fields = { method: request.method, path: request.path, error };
  if (error instanceof StoreError) {
    env.log.debug("the metadata store rejected a request", { ...fields, code: error.code });
    return tryAgainReply("the metadata store is busy; try again");
  }
  if (error instanceof MemorySpentError) return tryAgainReply(error.message);
  if (code === "unavailable") {
    env.log.error(`request failed because storage is unavailable: ${errorMessage(error)}`, fields);
    return storageUnavailableReply();
  }
  if (code === "disk-full") {
    env.log.error("no space is left in the blob store", fields);
    return diskFullReply();
  }
  env.log.error(`request failed: ${errorMessage(error)}`, fields);
  return code === "closed" ? tryAgainReply("the registry is stopping") : failureReply("unknown");
}
