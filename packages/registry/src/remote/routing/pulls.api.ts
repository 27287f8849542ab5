// Answers a pull from the repositories that its name stands for. Each gets the request under its own
// name, so its permissions, pull policy, pull times and audit entries are those of a direct pull.
//
// A client requests its token for the name that it knows, and without `ns`. The token must have that name
// in its scope, and its account must be allowed to pull from the real repository.

import {
  parseReference,
  parseTag,
  probeHeader,
  type RepositoryName,
  uncountedHeader,
} from "@sampan/oci/model";
import { grants, insufficientAccess, isAnonymous } from "../../access/index.ts";
import { lazyTagSuffix, projectOf, withSnapshot } from "../../base/index.ts";
import {
  authFailure,
  baseTagOf,
  type Call,
  type DistributionContext,
  dispatch,
  failureReply,
  findBlob,
  findByLazyTag,
  findRepository,
  getBlob,
  getDelta,
  getDeltaBases,
  getPieceHashes,
  getReferrers,
  getTags,
  headerOf,
  type Reply,
  type RepositoryRoute,
  type Resolution,
  replyHeader,
  resolveLazyTag,
  statManifest,
  whyNoCopy,
  withProbeMiss,
} from "../../content/index.ts";
import { isList, mergeLists } from "./lists.api.ts";
import { findCandidates, type Member } from "./sources.store.ts";

/**
 * `mayBeLocal` is true if the request names no host, and a local project has the name's prefix.
 * `onServed` runs before the client gets a manifest of the mirror.
 */
export function throughMirror(
  source: RepositoryName,
  mayBeLocal: boolean,
  onServed: (() => Promise<void>) | null,
): Resolution {
  return {
    isAlias: true,
    async serve(context, route, call) {
      const may = await permissionsOf(context, call);
      const isLocal =
        isBeforePush(call) || (mayBeLocal && (await isPartOfPush(context, route, call, may)));
      const repository = isLocal ? call.repository : source;
      if (!(await may(repository, "pull"))) return refusal(call);
      const reply = await dispatch(context, route, { ...call, repository });
      if (!isLocal && reply.status === 200 && !isList(route) && !isAboutBlob(route))
        await onServed?.();
      // A miss must look like a local repository that the caller may not read.
      const mayBeMiss = reply.status >= 400 || route.handle === getReferrers;
      const isHidden = mayBeMiss && mayBeLocal && !(await may(call.repository, "pull"));
      if (isHidden && !(await exists(context, source))) return refusal(call);
      return (isList(route) && mergeLists(route, call, [reply])) || reply;
    },
  };
}

/** Answers with a miss, after which a runtime may try the host itself. */
export function notForHost(host: string, isHeld: boolean): Resolution {
  const why = isHeld
    ? `this registry is no longer a mirror of ${host}; an administrator can turn the mirror on ` +
      `again or, once no client uses it, run: sampan project release ${host}`
    : `this registry is not a mirror of ${host}; if its projects stand in for that host, ` +
      "an administrator can add it to the setting host_aliases";
  return {
    isAlias: false,
    serve(context, route, call) {
      return isBeforePush(call) ? dispatch(context, route, call) : notFound(route, call, why);
    },
  };
}

/** Serves a local name, and explains why the mirror of Docker Hub does not answer for a miss. */
export const insteadOfDockerHub: Resolution = {
  isAlias: false,
  async serve(context, route, call) {
    const reply = await dispatch(context, route, call);
    if (reply.status !== 404 || call.request.method === "HEAD" || isAboutBlob(route)) return reply;
    if (await exists(context, call.repository)) return reply;
    const project = projectOf(call.repository);
    const message =
      `${call.repository} not found; ${project} is a local name, so the mirror of Docker Hub does ` +
      "not answer for it; once the project is deleted, an administrator can change that " +
      `with: sampan project release ${project}`;
    return failureReply("name-unknown", { message, detail: { name: call.repository } });
  },
};

/** Serves a public repository whose name Docker Hub has too. A mirror's clients are usually anonymous. */
export const onlyWithLogin: Resolution = {
  isAlias: true,
  async serve(context, route, call) {
    const { repository: name, identity } = call;
    const may = await permissionsOf(context, call);
    if (!(await may(name, "pull"))) return refusal(call);
    if (context.auth === null || !isAnonymous(identity)) return dispatch(context, route, call);
    return refusal(
      call,
      `${name} needs a login, because Docker Hub has the same name; an administrator can allow ` +
        `anonymous pulls with: sampan project override add ${name}`,
    );
  },
};

export function throughVirtual(members: readonly Member[]): Resolution {
  return {
    isAlias: false,
    async serve(context, route, call) {
      if (isBeforePush(call)) return notFound(route, call);
      const may = await permissionsOf(context, call);
      const path = withoutProject(call.repository);
      const candidates = await withSnapshot(context.store, (reader) =>
        findCandidates(reader, members, path),
      );
      const allowed = await filter(candidates, ({ repository }) => may(repository, "pull"));
      if (allowed.length === 0 && candidates.length > 0) return refusal(call);
      const calls = allowed
        .filter(({ isSource }) => isSource)
        .map(({ repository }) => ({ ...call, repository }));
      const reply = isList(route)
        ? mergeLists(
            route,
            call,
            (await Promise.all(calls.map((each) => dispatch(context, route, each)))).filter(
              ({ upstreamFailure }) => upstreamFailure === undefined,
            ),
          )
        : await firstFound(context, route, calls, members);
      if (reply !== null && !("misses" in reply)) return reply;
      // The response does not show whether a member that the caller cannot read has the name.
      if (allowed.length < candidates.length && needsLogin(call)) return refusal(call);
      const why = reply?.why ?? (await whyNoCopyIn(context, calls));
      return withMarkOf(reply?.misses ?? [], notFound(route, call, why));
    },
  };
}

/** Passes on the members' answers to a probe, so that an upstream's outage does not look like a deletion. */
function withMarkOf(misses: readonly Reply[], reply: Reply): Reply {
  const marks = misses.map((miss) => replyHeader(miss, probeHeader));
  if (marks.includes("upstream-failed")) return withProbeMiss(reply, "upstream-failed");
  const isAbsent = marks.length > 0 && marks.every((mark) => mark === "absent");
  return isAbsent ? withProbeMiss(reply, "absent") : reply;
}

/** Returns all the responses if every source misses. A refusal by a pull policy is final. */
async function firstFound(
  context: DistributionContext,
  route: RepositoryRoute,
  calls: readonly Call[],
  members: readonly Member[],
): Promise<Reply | { readonly misses: Reply[]; readonly why: string | null }> {
  const stored =
    calls.length > 1 ? await filter(calls, (call) => isStored(context, route, call)) : [];
  // A digest names the same content everywhere, so a stored copy saves the requests to upstreams.
  const isDigest = calls[0]?.argument.includes(":");
  const misses: Reply[] = [];
  let outage: Reply | null = null;
  let refusing: Member | null = null;
  for (const call of isDigest ? new Set([...stored, ...calls]) : calls) {
    // An outage or a refusal of one upstream must not let a later one introduce a tag.
    if ((outage ?? refusing) !== null && !isDigest && !stored.includes(call)) continue;
    if (await isCopyOfHiddenTag(context, call, calls)) continue;
    const reply = await dispatch(context, route, call);
    misses.push(reply);
    if (reply.upstreamFailure === undefined) {
      if (reply.status === 404 && reply.reason === undefined) continue;
      return reply;
    }
    // A cached repository, or a filter that has matched, shows that the name belongs to this upstream.
    const member = members.find(({ name }) => name === projectOf(call.repository));
    if (!isDigest && (member?.hasFilter || (await exists(context, call.repository)))) return reply;
    // Many registries refuse an unknown name, so only the health check reveals an expired login.
    if (reply.upstreamFailure === "outage" || !member?.upstream?.isHealthy) outage ??= reply;
    else if (member.isRefusalFinal && !isDigest && call !== calls.at(-1)) refusing ??= member;
  }
  return outage ?? { misses, why: refusing && whyNotPassedOn(refusing) };
}

function whyNotPassedOn({ name }: Member): string {
  return (
    `the upstream of ${name} refused its login for this name, so later upstreams were not asked; ` +
    "check the login's permissions, or limit that cache to its own names with: " +
    `sampan project update ${name} --proxy-filter PATTERN`
  );
}

/** `TAG-esgz` must not come from a later member than `TAG` does, or it would be another image. */
async function isCopyOfHiddenTag(
  { store }: DistributionContext,
  call: Call,
  calls: readonly Call[],
): Promise<boolean> {
  const name = parseTag(call.argument);
  if (!name.ok || baseTagOf(name.value) === null) return false;
  return withSnapshot(store, async (reader) => {
    const lazy = await resolveLazyTag(reader, call.repository, name.value);
    if (lazy === null) return false;
    for (const { repository } of calls) {
      const first = await statManifest(reader, repository, { type: "tag", tag: lazy.base });
      if (first !== null) return first.digest !== lazy.original;
    }
    return false;
  });
}

async function whyNoCopyIn(
  { store }: DistributionContext,
  calls: readonly Call[],
): Promise<string | null> {
  for (const { repository, argument, request } of calls) {
    if (request.method !== "GET" || !argument.endsWith(lazyTagSuffix)) break;
    const why = await withSnapshot(store, (reader) => whyNoCopy(reader, repository, argument));
    if (why !== null) return why;
  }
  return null;
}

async function isStored(
  { store }: DistributionContext,
  route: RepositoryRoute,
  { repository, argument }: Call,
): Promise<boolean> {
  const parsed = parseReference(argument);
  if (!parsed.ok) return false;
  const reference = parsed.value;
  const found = await withSnapshot<unknown>(store, async (reader) =>
    isAboutBlob(route) && reference.type === "digest"
      ? findBlob(reader, repository, reference.digest)
      : ((await statManifest(reader, repository, reference)) ??
        findByLazyTag(reader, repository, reference, statManifest)),
  );
  return found !== null;
}

function isAboutBlob({ handle }: RepositoryRoute): boolean {
  return (
    handle === getBlob ||
    handle === getPieceHashes ||
    handle === getDeltaBases ||
    handle === getDelta
  );
}

async function exists({ store }: DistributionContext, name: RepositoryName): Promise<boolean> {
  return (await withSnapshot(store, (reader) => findRepository(reader, name))) !== null;
}

function withoutProject(name: RepositoryName): RepositoryName {
  return name.slice(name.indexOf("/") + 1) as RepositoryName;
}

async function permissionsOf({ auth }: DistributionContext, { identity }: Call) {
  const person = (await auth?.personOf(identity)) ?? identity;
  return async (repository: RepositoryName, action: "pull" | "push") =>
    auth === null || auth.may(person, repository, action);
}

/** A client skips the upload of whatever a HEAD finds, so it must not find another repository's content. */
function isBeforePush({ identity, repository: name, request }: Call): boolean {
  if (request.method !== "HEAD" || identity.type !== "token") return false;
  return grants(identity.access, "repository", { name, actions: ["push"] });
}

/**
 * Some clients check for blobs before they have a token to push, and so does replication for manifests.
 * A client may also read a blob that it has uploaded, before a manifest has created the repository.
 */
async function isPartOfPush(
  context: DistributionContext,
  route: RepositoryRoute,
  call: Call,
  may: Awaited<ReturnType<typeof permissionsOf>>,
): Promise<boolean> {
  const { repository, request } = call;
  const isBlob = route.handle === getBlob;
  const isCheck =
    (isBlob && request.method === "HEAD") || headerOf(request, uncountedHeader) !== null;
  if (!(isCheck || isBlob) || !(await may(repository, "push"))) return false;
  return isCheck || isStored(context, route, call);
}

/** An agent passes on its client's login only after a 401. A missing signature tag must stay a 404. */
function needsLogin({ identity, argument }: Call): boolean {
  return isAnonymous(identity) && !argument.startsWith("sha256-");
}

function refusal({ request, repository, identity }: Call, message?: string): Reply {
  const need = { type: "repository", repository, actions: ["pull"] } as const;
  const failure = insufficientAccess(request.origin, need, identity);
  return authFailure({ ...failure, message: message ?? failure.message });
}

function notFound(
  route: RepositoryRoute,
  { repository: name }: Call,
  why: string | null = null,
): Reply {
  const message = why ?? "not found in the members of the virtual project that you may pull from";
  const content = isAboutBlob(route) ? "blob-unknown" : "manifest-unknown";
  const error = route.handle === getTags ? "name-unknown" : content;
  return failureReply(error, { message, detail: { name } });
}

async function filter<T>(items: readonly T[], test: (item: T) => Promise<boolean>): Promise<T[]> {
  const passed = await Promise.all(items.map(test));
  return items.filter((_, index) => passed[index]);
}
