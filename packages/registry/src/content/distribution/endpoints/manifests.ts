// Manifest GET, HEAD and DELETE by tag or digest (OCI distribution-spec, end-3 and end-9). A
// manifest is served byte for byte with its own media type, because converting it would change the
// digest. Hot path.

import type { Result } from "@sampan/env";
import { err, trustedTime } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import {
  cacheHeader,
  harborUserAgent,
  loginRequiredHeader,
  mediaTypes,
  parseCacheIdentity,
  parsePulledAgo,
  parseReference,
  pulledAgoHeader,
  type Reference,
  tagVersionHeader,
  uncountedHeader,
} from "@sampan/oci/model";
import { actorOf, scannedRepositoryOf, sourceOf } from "../../../access/index.ts";
import {
  type CommitFailure,
  openSnapshot,
  readConfiguration,
  recordingStore,
  shownAddress,
  withSnapshot,
} from "../../../base/index.ts";
import {
  type ArtifactDeletionFailure,
  deleteArtifact,
  manifestInUseMessage,
} from "../../artifacts/deletion/artifact-removal.store.ts";
import { type CheckedStat, statUndamagedManifest } from "../../damage/damage.store.ts";
import { whyNoCopy, whyNotDeletable } from "../../lazy-pull/explanations.ts";
import { tagRecords } from "../../manifests/manifest-records.ts";
import {
  deleteTagUnless,
  type TagDeletion,
  type TagDeletionFailure,
} from "../../manifests/manifest-removal.ts";
import { type FoundManifest, findManifest, type ManifestStat } from "../../manifests/manifests.ts";
import { renewUntagged } from "../../manifests/repeated-pushes.ts";
import type { PulledBy } from "../../pulls/pulls.job.ts";
import { findRepository } from "../../repositories/repositories.ts";
import {
  explainProtection,
  findProtection,
  type Protection,
} from "../../running/protection.store.ts";
import { findByLazyTag } from "../../tags/lazy-tags.ts";
import { mayPush } from "../authorization.ts";
import type { DistributionContext } from "../context.ts";
import type { PullDenial } from "../pull-policy.ts";
import {
  bareReply,
  contentReply,
  emptyReply,
  failureReply,
  type Reply,
  tagImmutableReply,
  tryAgainReply,
} from "../reply.ts";
import { type Call, headerOf, isProbe } from "../request.ts";
import { pulledBody } from "./cached.ts";
import { etagOf, isKnownToClient } from "./conditions.ts";
import { headForPush, refuseDamaged } from "./damaged-manifests.ts";
import { pullDeniedReply } from "./pull-denial.ts";
import {
  carriedCauseOf,
  carriedSeenOf,
  carriedVersionOf,
  tombstoneHeadersOf,
  versionHeadersOf,
} from "./tag-versions.ts";

const undecidedMessage =
  "the metadata store may have lost commits, and the registry is checking which images they had " +
  "withdrawn; try again, and if this lasts, ask an administrator to run sampan doctor";

export async function getManifest(context: DistributionContext, call: Call): Promise<Reply> {
  const reference = parseReference(call.argument);
  if (!reference.ok) return badReference(call, reference.error);
  const reader = await openSnapshot(context.store);
  let found: FoundManifest | null;
  let isCounted = headerOf(call.request, uncountedHeader) === null;
  try {
    const refreshing = context.blocks?.refresh(reader);
    found =
      (await findManifest(reader, call.repository, reference.value)) ??
      (await findByLazyTag(reader, call.repository, reference.value, findManifest));
    const hiding = found !== null && context.purges?.hides(reader, call.repository, found);
    const hidden = hiding && (await hiding);
    if (hidden === "undecided") return tryAgainReply(undecidedMessage);
    if (hidden) found = null;
    if (isCounted && scannedRepositoryOf(call.identity) !== null) {
      isCounted = !(await readConfiguration(reader)).scanner_skip_update_pulltime;
    }
    if (refreshing) await refreshing;
    const checking = findDenial(context, reader, call, found ?? reference.value);
    const denial = checking === null ? null : await checking;
    if (denial !== null) return pullDeniedReply(context, call, denial);
  } finally {
    reader.release();
  }
  if (found === null) return await missing(context, call);
  if (!context.damage.isVerified(found)) await refuseDamaged(context, found);
  const { actor, tag } = pullerOf(call, reference.value);
  notePull(context, call, found, { actor, tag, isCounted });
  const opening = context.pulls.open?.();
  if (opening) await opening;
  const { content, digest, bytes } = found;
  const body =
    content.type === "inline"
      ? ({ type: "bytes", bytes: content.bytes } as const)
      : pulledBody(
          context,
          call,
          { digest, bytes, location: content.location },
          { start: 0, end: bytes },
        );
  return await manifestReply(context, call, found, body);
}

/** A blocked digest is refused with its reason also where it is not stored. */
function findDenial(
  context: DistributionContext,
  reader: Snapshot,
  call: Call,
  pulled: ManifestStat | Reference,
): null | Promise<PullDenial | null> {
  if (!("digest" in pulled)) return null;
  const blocking = context.blocks?.check(context, call, pulled) ?? null;
  if (!("mediaType" in pulled)) return blocking;
  if (blocking === null) return context.pullPolicy.check(reader, call, pulled);
  return blocking.then((denial) => denial ?? context.pullPolicy.check(reader, call, pulled));
}

/** The CLI, which caches nothing, adds a comment to this. */
const serverUserAgent = /^sampan\/\S+$/;

/** A cache's name includes its address, so that a caller elsewhere cannot end its silence. */
export function cacheOf(
  { env }: DistributionContext,
  { request }: Call,
): Pick<PulledBy, "cache" | "lostMs"> {
  const header = headerOf(request, cacheHeader);
  const identity = header === null ? null : parseCacheIdentity(header, env.clock.now());
  if (identity !== null) {
    const cache = `${shownAddress(request.clientAddress)} (${identity.id.slice(0, 12)})`;
    return { cache, lostMs: identity.lostMs };
  }
  const isCache =
    headerOf(request, pulledAgoHeader) !== null ||
    serverUserAgent.test(headerOf(request, "user-agent") ?? "");
  return isCache ? { cache: shownAddress(request.clientAddress) } : {};
}

/** The pull of an eStargz copy is that of its original. */
function notePull(
  context: DistributionContext,
  call: Call,
  { digest, origin, lazyTag, pushedMs }: ManifestStat,
  { actor, tag, isCounted, agoMs }: Pick<PulledBy, "actor" | "tag" | "isCounted" | "agoMs">,
): void {
  const { pulls } = context;
  const { repository } = call;
  const { cache, lostMs } = cacheOf(context, call);
  // An object that extends a spread is slow both to build and to read.
  const by = { actor, tag, isCounted, agoMs, client: call, pushedMs, cache, lostMs };
  if (lazyTag !== undefined) pulls.note(repository, lazyTag.original, { ...by, tag: lazyTag.base });
  else if (origin?.isPushed === false) pulls.note(repository, origin.original, by);
  else {
    pulls.note(repository, digest, by);
    // The digest is also a user's artifact, so both get the time, but the pull is counted once.
    if (origin) pulls.note(repository, origin.original, { ...by, agoMs: agoMs ?? 0, actor: null });
  }
}

export function pullerOf({ identity }: Call, reference: Reference) {
  const actor = identity.type === "anonymous" ? null : identity.name;
  return { actor, tag: reference.type === "tag" ? reference.tag : null };
}

export async function headManifest(context: DistributionContext, call: Call): Promise<Reply> {
  const reference = parseReference(call.argument);
  if (!reference.ok) return badReference(call, reference.error);
  // A client that finds a child skips its push, so the child must stay until the index arrives. This comes
  // before the lookup, which then sees a deletion that won the race.
  if (
    reference.value.type === "digest" &&
    !isProbe(call.request) &&
    (await mayPush(context, call))
  ) {
    const of = { repository: call.repository, digest: reference.value.digest };
    await renewUntagged(context.store, of, context.env.clock.now());
  }
  const reader = await openSnapshot(context.store);
  let found: CheckedStat | null;
  try {
    const refreshing = context.blocks?.refresh(reader);
    found =
      (await statUndamagedManifest(reader, call.repository, reference.value)) ??
      (await findByLazyTag(reader, call.repository, reference.value, statUndamagedManifest));
    const hiding = found !== null && context.purges?.hides(reader, call.repository, found);
    const hidden = hiding && (await hiding);
    if (hidden === "undecided") return tryAgainReply(undecidedMessage);
    if (hidden) found = null;
    if (refreshing) await refreshing;
    const checking = findDenial(context, reader, call, found ?? reference.value);
    const denial = checking === null ? null : await checking;
    if (denial !== null) return pullDeniedReply(context, call, denial);
  } finally {
    reader.release();
  }
  if (found === null) return await missing(context, call);
  const agoMs = await pulledAgoMs(context, call);
  if (agoMs !== null) {
    const { tag } = pullerOf(call, reference.value);
    notePull(context, call, found, { actor: null, tag, agoMs });
    await context.pulls.open?.();
  }
  const reply = await manifestReply(context, call, found, null);
  // A container runtime may have the image already, and checks each blob when it pushes.
  if (!found.mayLackParts || runtimeUserAgent.test(headerOf(call.request, "user-agent") ?? ""))
    return reply;
  return (await headForPush(context, call, found.digest, reply)) ?? unknownManifest(call);
}

/**
 * Returns the age of the pull that a HEAD stands for, or null if it is none. A cache reports pulls in
 * a header. A container runtime that already has the image sends only the HEAD, but so does a push.
 * A pull accepts indexes and manifests alike, whereas a push names the one type that it will send.
 */
export async function pulledAgoMs(
  context: DistributionContext,
  call: Call,
): Promise<number | null> {
  const reported = parsePulledAgo(headerOf(call.request, pulledAgoHeader));
  if (reported !== null) return reported;
  if (!runtimeUserAgent.test(headerOf(call.request, "user-agent") ?? "")) return null;
  const accept = headerOf(call.request, "accept") ?? "";
  if (accept.includes(mediaTypes.ociIndex) && accept.includes(mediaTypes.ociManifest)) return 0;
  return (await context.auth?.may(call.identity, call.repository, "push")) ? null : 0;
}

const runtimeUserAgent = /^(?:containerd|docker)\//;

export async function manifestReply(
  context: DistributionContext,
  call: Call,
  found: ManifestStat,
  body: Reply["body"],
): Promise<Reply> {
  const headers = ["Docker-Content-Digest", found.digest, "ETag", etagOf(found.digest)];
  if (headerOf(call.request, tagVersionHeader) !== null) {
    headers.push(...versionHeadersOf(found, trustedTime(context.env.clock)));
  }
  if (headerOf(call.request, pulledAgoHeader) !== null) headers.push(pulledAgoHeader, "0");
  // A cache whose clients all log in sees no refusal, and would keep treating its images as public.
  if (context.auth !== null && headerOf(call.request, cacheHeader) !== null) {
    if ((await context.auth.configuration()).anonymous_access === false)
      headers.push(loginRequiredHeader, "true");
  }
  if (isKnownToClient(headerOf(call.request, "if-none-match"), found.digest)) {
    return bareReply(304, headers);
  }
  return contentReply(200, { type: found.mediaType, bytes: found.bytes, body }, headers);
}

/**
 * An invalid tag is reported as an unknown manifest, but an invalid digest as an error of its own.
 */
function badReference(call: Call, error: "tag-invalid" | "digest-invalid" | "digest-unsupported") {
  if (error === "tag-invalid") return unknownManifest(call);
  return failureReply(error, { detail: { digest: call.argument } });
}

function unknownManifest(call: Call, message: string | null = null, headers: string[] = []): Reply {
  return failureReply("manifest-unknown", {
    headers,
    ...(message !== null && { message }),
    detail: { name: call.repository, reference: call.argument },
  });
}

/**
 * Distinguishes an unknown repository from an unknown reference. Only failing requests pay for the
 * extra read.
 */
async function missing(context: DistributionContext, call: Call): Promise<Reply> {
  const [repository, reason, headers] = await withSnapshot(context.store, (reader) =>
    Promise.all([
      findRepository(reader, call.repository),
      // The response to a HEAD has no message, and a caller who may delete need not be allowed to pull.
      call.request.method === "GET" ? whyNoCopy(reader, call.repository, call.argument) : null,
      tombstoneHeadersOf(reader, call, context.env.clock.now()),
    ]),
  );
  if (repository !== null) return unknownManifest(call, reason, headers);
  return failureReply("name-unknown", { headers, detail: { name: call.repository } });
}

/** A digest deletes the artifact with its tags and dependants; a tag deletes only that tag. */
export async function deleteManifest(context: DistributionContext, call: Call): Promise<Reply> {
  const reference = parseReference(call.argument);
  if (!reference.ok) return badReference(call, reference.error);
  const tagVersion = carriedVersionOf(call, context.env.clock.now());
  if (typeof tagVersion === "object") return tagVersion;
  const seen = carriedSeenOf(call);
  if (seen !== undefined && "status" in seen) return seen;
  const removed = await remove(context, call, reference.value, { tagVersion, seen });
  if (removed.ok) return emptyReply(202);
  switch (removed.error.code) {
    case "manifest-unknown":
      return await missing(context, call);
    case "tag-unknown":
      // For replication, a name that is not stored is simply gone.
      return (
        (tagVersion === undefined && (await refuseLazyTag(context, call, reference.value))) ||
        missing(context, call)
      );
    case "tag-immutable":
      return tagImmutableReply(call.repository, removed.error.tag);
    case "tag-superseded":
      return failureReply("tag-superseded");
    case "manifest-in-use":
      if (removed.error.protection) return protectedReply(removed.error.protection);
      if (tagVersion !== undefined) {
        return failureReply("tag-superseded", {
          message: "a tag or an index in this registry references the manifest",
        });
      }
      return failureReply("manifest-in-use", {
        message: manifestInUseMessage(removed.error),
        detail: { digest: call.argument },
      });
    case "contended":
    case "undetermined":
      return tryAgainReply("the manifest is being modified concurrently; try again");
  }
}

/** Every release of a source takes `tag-superseded` as final, and retries the other reply. */
function protectedReply(protection: Protection): Reply {
  const message = `the image is kept, because ${explainProtection(protection)}`;
  if (protection.type === "unknown") return tryAgainReply(message);
  return failureReply("tag-superseded", { message, detail: { running: true } });
}

/** The name of a copy cannot be deleted alone, and the copy may have other names. */
async function refuseLazyTag(
  context: DistributionContext,
  { repository }: Call,
  reference: Reference,
): Promise<Reply | null> {
  if (reference.type !== "tag") return null;
  const { tag } = reference;
  const message = await withSnapshot(context.store, (reader) =>
    whyNotDeletable(reader, repository, tag),
  );
  return message === null ? null : failureReply("unsupported", { message, detail: { tag } });
}

type Removal = Result<null, ArtifactDeletionFailure | TagDeletionFailure | CommitFailure>;

async function remove(
  context: DistributionContext,
  call: Call,
  reference: Reference,
  { tagVersion, seen }: Pick<TagDeletion, "tagVersion" | "seen">,
): Promise<Removal> {
  const { repository } = call;
  const cause = carriedCauseOf(context, call);
  const by = { repository, actor: actorOf(call.identity), cause, nowMs: context.env.clock.now() };
  const store = recordingStore(context.store, { source: sourceOf(call) });
  if (reference.type === "tag") {
    const { tag } = reference;
    let protection: Protection | null = null;
    const deleted = await deleteTagUnless(store, { ...by, tag, tagVersion, seen }, async (at) => {
      // A replicated deletion leaves the tag, which a container may need for its next start.
      const record =
        tagVersion === undefined ? null : await tagRecords.get(at, { repository, tag });
      protection = record && (await findProtection(at, { repository, ...record }, { cause }));
      return protection !== null;
    });
    if (!deleted.ok || protection === null) return deleted;
    return err({ code: "manifest-in-use", index: null, protection });
  }
  return deleteArtifact(store, {
    ...by,
    digest: reference.digest,
    onlyUntagged: tagVersion !== undefined,
    // Harbor's proxy cache has the same User-Agent as its replication, but it deletes nothing upstream.
    spared: headerOf(call.request, "user-agent") === harborUserAgent ? "image" : undefined,
  });
}
