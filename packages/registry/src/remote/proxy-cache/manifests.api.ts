// Answers the manifest requests of proxy cache projects. A manifest that is not stored yet is served from
// memory, but only if the project enforces no pull policy: the checks judge stored images.

import type { Env } from "@sampan/env";
import { errorCode } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import {
  type Digest,
  parsePulledAgo,
  parseReference,
  parseTag,
  pulledAgoHeader,
  type Reference,
  uncountedHeader,
} from "@sampan/oci/model";
import { scannedRepositoryOf } from "../../access/index.ts";
import { withSnapshot } from "../../base/index.ts";
import {
  type Call,
  cacheOf,
  type DistributionContext,
  findStored,
  headerOf,
  isProbe,
  manifestReply,
  type PullCheck,
  pullDeniedReply,
  pulledAgoMs,
  pullerOf,
  type Reply,
  type RepositoryRoute,
  replaceContent,
  statManifest,
  tryAgainReply,
  withProbeMiss,
} from "../../content/index.ts";
import { lacksScan } from "../../security/index.ts";
import type { BlobDownloads } from "./blob-downloads.ts";
import { fetchFailureReply } from "./failure.api.ts";
import { createManifestFills, type Fill, manifestTimeoutMs } from "./manifest-fills.ts";
import { createPendingScans, type PendingScanOptions } from "./pending-scans.ts";
import {
  createRevalidation,
  isServable,
  type Resolved,
  type RevalidationOptions,
} from "./revalidation.ts";
import { createSignatures } from "./signatures.ts";
import { type CacheDeps, type CachedRepository, isBlockedUpstream } from "./upstream.ts";
import type { UpstreamPulls } from "./upstream-pulls.ts";

export interface ProxyRequest {
  readonly context: DistributionContext;
  readonly route: RepositoryRoute;
  readonly call: Call;
  readonly repository: CachedRepository;
}

/** containerd gives up if the response headers take 30 seconds. */
export const headersWaitMs = 25_000;
/** A supernode must not take a slow upstream for an outage of this registry. */
const probeTimeoutMs = 5_000;

export interface ManifestDeps extends CacheDeps {
  readonly checks: readonly PullCheck[];
  readonly downloads: BlobDownloads;
  readonly upstreamPulls: UpstreamPulls;
  count(repository: CachedRepository, kind: "manifest", result: Resolved["result"] | "error"): void;
}

export type ManifestOptions = RevalidationOptions & PendingScanOptions;

interface Served {
  readonly digest: Digest;
  readonly reply: Reply;
}

export function createServeManifest(
  env: Env,
  deps: ManifestDeps,
  options: ManifestOptions,
): (request: ProxyRequest) => Promise<Reply> {
  const { upstreamPulls, count } = deps;
  const fills = createManifestFills(env, deps);
  const revalidation = createRevalidation(env, { ...deps, fills }, options);
  const signatures = createSignatures(env, { ...deps, revalidation });
  const pendingScans = createPendingScans(env, deps, options);

  async function serveManifest(request: ProxyRequest): Promise<Reply> {
    const { context, route, call, repository } = request;
    const reference = parseReference(call.argument);
    if (!reference.ok) return route.handle(context, call);
    if (isProbe(call.request)) return serveProbe(deps, request, reference.value);
    const reportedMs = parsePulledAgo(headerOf(call.request, pulledAgoHeader)) ?? 0;
    const isReport = call.request.method === "HEAD" && reportedMs > 0;
    if (isReport && reference.value.type === "digest")
      return passOnReport(request, reference.value.digest);
    const blocked = reference.value.type === "digest" && (await refuse(request, reference.value));
    if (blocked) return blocked;
    const deadlineMs = env.clock.monotonic() + headersWaitMs;
    const resolved = await revalidation.resolve(repository, reference.value);
    if (!resolved.ok) {
      count(repository, "manifest", "error");
      // If the block has arrived here too, the stored tag gives its reason.
      const stored = isBlockedUpstream(resolved.error)
        ? await refuseStored(request, reference.value)
        : null;
      if (stored !== null) return stored;
      return fetchFailureReply(resolved.error, "manifest-unknown");
    }
    const { result, fill } = resolved.value;
    const { digest, reply } = await serveResolved(request, resolved.value, deadlineMs);
    const isFetched = result === "miss" && digest === resolved.value.digest;
    count(repository, "manifest", digest === resolved.value.digest ? result : "stale");
    const agoMs = reply.status < 400 ? await ageOfPull(request) : null;
    if (agoMs === null) return reply;
    upstreamPulls.note(repository, {
      digest,
      agoMs,
      isCounted: isFetched && fill?.isRequested !== false,
    });
    return reply;
  }

  /** A pull that another cache reports must not fetch the manifest, which could spend a pull limit. */
  async function passOnReport(request: ProxyRequest, digest: Digest): Promise<Reply> {
    const { context, route, call, repository } = request;
    const reply = await route.handle(context, call);
    const agoMs = reply.status < 400 || reply.status === 404 ? await ageOfPull(request) : null;
    if (agoMs !== null) upstreamPulls.note(repository, { digest, agoMs, isCounted: false });
    return reply;
  }

  async function serveResolved(
    request: ProxyRequest,
    { result, digest, fill, previous }: Resolved,
    deadlineMs: number,
  ): Promise<Served> {
    const { repository } = request;
    const checks = deps.checks.filter((check) => check.modeOf(repository.project) !== "off");
    const needsSignatures = checks.some(({ name }) => name === "signature");
    const leftMs = (): number => deadlineMs - env.clock.monotonic();

    async function serveStored(served: Digest, waitMs: number) {
      if (needsSignatures) await waitAtMost(env, waitMs, signatures.refresh(repository, served));
      const reply = await serveRepaired(deps, request, served);
      const outcome = lacksScan(reply)
        ? await serveAfterScan(request, served, leftMs())
        : { digest: served, reply };
      if (outcome.reply.status >= 400) signatures.expire(repository, served);
      return outcome;
    }

    if (fill === null) {
      return serveStored(digest, result === "miss" ? leftMs() : revalidation.waitMs(repository));
    }
    if (needsSignatures) void signatures.refresh(repository, digest);
    const waits = checks.length > 0 || (fill.isIndex && previous === undefined);
    const stored = waits ? await waitAtMost(env, leftMs(), fill.stored) : null;
    const isEnforced = checks.some((check) => check.modeOf(repository.project) === "enforce");
    const isUsable = isEnforced ? stored?.ok === true : stored === null || isServable(stored);
    if (!isUsable && previous !== undefined) {
      return serveStored(previous, Math.min(leftMs(), revalidation.waitMs(repository)));
    }
    if (stored?.ok === true) return serveStored(digest, leftMs());
    if (!isEnforced) return { digest, reply: await serveFromMemory(request, fill) };
    const reply =
      stored === null
        ? tryAgainReply("the image is being cached for the pull policy to check; try again")
        : fetchFailureReply(stored.error, "manifest-unknown");
    return { digest, reply };
  }

  /** If the scan takes too long, a moved tag serves its last scanned image, provided that this passes. */
  async function serveAfterScan(
    { context, route, call, repository }: ProxyRequest,
    digest: Digest,
    waitMs: number,
  ): Promise<Served> {
    await waitAtMost(env, waitMs, pendingScans.wait(repository, digest));
    // This read comes first, so that a scan which ends in between gives its verdict below.
    const tag = parseTag(call.argument);
    const earlier = tag.ok ? await pendingScans.earlierImages(repository, tag.value) : [];
    const reply = await route.handle(context, call);
    for (const image of lacksScan(reply) ? earlier : []) {
      const fallback = await route.handle(context, { ...call, argument: image });
      if (fallback.status < 400) return { digest: image, reply: fallback };
      if (!lacksScan(fallback)) break;
    }
    return { digest, reply };
  }

  async function serveFromMemory(request: ProxyRequest, fill: Fill): Promise<Reply> {
    const { context, call } = request;
    const { digest, mediaType, bytes } = fill.content;
    const blocked = await refuse(request, { digest, mediaType });
    if (blocked !== null) return blocked;
    const reference = parseReference(call.argument);
    const isGet = call.request.method === "GET";
    const agoMs = isGet ? null : await pulledAgoMs(context, call);
    if (reference.ok && (isGet || agoMs !== null)) {
      const isCounted = headerOf(call.request, uncountedHeader) === null;
      const { actor, tag } = pullerOf(call, reference.value);
      const puller = agoMs === null ? { actor, tag, isCounted } : { actor: null, tag, agoMs };
      const by = { ...puller, client: call, ...cacheOf(context, call) };
      void fill.stored.then(({ ok }) => ok && context.pulls.note(call.repository, digest, by));
    }
    return manifestReply(
      context,
      call,
      { digest, mediaType, bytes: bytes.length },
      { type: "bytes", bytes },
    );
  }

  return serveManifest;
}

/** Returns null unless the manifest is blocked. The ordinary handlers check only what they serve. */
async function refuse(
  { context, call }: ProxyRequest,
  manifest: { readonly digest: Digest; readonly mediaType?: string },
): Promise<Reply | null> {
  await context.blocks?.refresh();
  const denial = await context.blocks?.check(context, call, manifest);
  return denial ? pullDeniedReply(context, call, denial) : null;
}

async function refuseStored(request: ProxyRequest, reference: Reference): Promise<Reply | null> {
  const stored = await withSnapshot(request.context.store, (reader) =>
    statManifest(reader, request.repository.name, reference),
  );
  return stored && refuse(request, stored);
}

/**
 * A probe must not bring back an image that was evicted. Nor is such an image a miss, which a mirror or a
 * virtual project may have to turn into a denial.
 */
async function serveProbe(
  { tasks }: CacheDeps,
  { context, route, call, repository }: ProxyRequest,
  reference: Reference,
): Promise<Reply> {
  const stored = await route.handle(context, call);
  if (stored.status !== 404 || reference.type !== "digest") return stored;
  const head = await tasks.run(probeTimeoutMs, async (signal) =>
    (await repository.upstream(signal)).headManifest(reference, signal),
  );
  // An outage of the upstream must not hide that another member of a virtual project has turned private.
  if (!head.ok && isBlockedUpstream(head.error))
    return fetchFailureReply(head.error, "manifest-unknown");
  if (!head.ok)
    return head.error.code === "not-found" ? stored : withProbeMiss(stored, "upstream-failed");
  const { mediaType, size } = head.value;
  return manifestReply(
    context,
    call,
    { digest: reference.digest, mediaType, bytes: size ?? 0 },
    null,
  );
}

/** Returns the age of the pull that the request stands for, or null if it is no pull. */
async function ageOfPull({ context, call }: ProxyRequest): Promise<number | null> {
  if (call.request.method === "HEAD") return pulledAgoMs(context, call);
  const isCopy = headerOf(call.request, uncountedHeader) !== null;
  return isCopy || scannedRepositoryOf(call.identity) !== null ? null : 0;
}

/** Fetches a damaged manifest again. It is a 404 for HEAD, and an error for GET. */
async function serveRepaired(
  deps: CacheDeps,
  request: ProxyRequest,
  digest: Digest,
): Promise<Reply> {
  const { context, route, call } = request;
  try {
    const reply = await route.handle(context, call);
    if (reply.status !== 404 || !(await repair(deps, request, digest))) return reply;
  } catch (error) {
    if (errorCode(error) !== "corrupt" || !(await repair(deps, request, digest))) throw error;
  }
  return route.handle(context, call);
}

async function repair(
  deps: CacheDeps,
  { context, repository }: ProxyRequest,
  digest: Digest,
): Promise<boolean> {
  await context.damage.report(digest, "size");
  const records = await withSnapshot(deps.store, (reader) => findStored(reader, digest));
  const record = records.find(({ kind }) => kind === "manifest");
  if (record?.isDamaged !== true) return record !== undefined;
  const fetched = await deps.tasks.run(manifestTimeoutMs, async (signal) =>
    (await repository.upstream(signal)).getManifest({ type: "digest", digest }, signal),
  );
  return fetched.ok && replaceContent(deps, record, [fetched.value.bytes]);
}
