// Manifest PUT (OCI distribution-spec, end-7). The body is read, parsed and checked against its
// digest. One transaction then links the manifest, sets its tags and adds it to its subject's
// referrers.

import { IoError, trustedTime } from "@sampan/env";
import { type MemoryGrant, memoryBudget } from "@sampan/env/memory";
import {
  computeDigest,
  type Digest,
  digestAlgorithm,
  ifStoredHeader,
  type Manifest,
  manifestBytesMax,
  parseDigest,
  parseManifest,
  parseReference,
  parseTag,
  storedDigestHeader,
  type Tag,
} from "@sampan/oci/model";
import { actorOf, type Need, sourceOf } from "../../../access/index.ts";
import { readBlobBody, withSnapshot } from "../../../base/index.ts";
import { quotaAdvice } from "../../lazy-pull/explanations.ts";
import type { ManifestContent } from "../../manifests/content-records.ts";
import {
  type ManifestPush,
  pushTagsMax,
  putManifest as putManifestRecord,
} from "../../manifests/manifest-push.ts";
import { findManifest, manifestInlineBytesMax } from "../../manifests/manifests.ts";
import { agesOf, newStamp, winsByAge } from "../../tags/tag-ages.core.ts";
import { authFailure, callerOf } from "../authorization.ts";
import type { DistributionContext } from "../context.ts";
import { manifestUrl } from "../links.ts";
import {
  emptyReply,
  failureReply,
  projectUnknownReply,
  quotaExceededReply,
  type Reply,
  tagImmutableReply,
  tooBusyReply,
  tryAgainReply,
} from "../reply.ts";
import { type Call, headerOf, queryOf, type RequestBody } from "../request.ts";
import { repairManifest } from "../uploads/repair.ts";
import {
  carriedAgeOf,
  carriedCauseOf,
  carriedPushTimeOf,
  carriedVersionOf,
} from "./tag-versions.ts";

/** What the path and query request: the tags to set, and the digest that the body must have. */
interface Target {
  readonly tags: readonly Tag[];
  readonly digest: Digest | null;
}

export async function putManifest(context: DistributionContext, call: Call): Promise<Reply> {
  const target = parseTarget(call);
  if ("status" in target) return target;
  const stored = headerOf(call.request, storedDigestHeader);
  const knownBytes = stored === null ? call.request.body.bytes : null;
  const permits = Math.ceil((knownBytes ?? manifestBytesMax) / permitBytes);
  if (permits > permitsMax) return tooLarge();
  if (!context.manifestBodies.enter(permits))
    return tooBusyReply("too many concurrent manifest pushes");
  let grant: MemoryGrant | undefined;
  try {
    // A manifest of the usual size has arrived with its headers, so waiting would save nothing.
    if (permits > 1)
      grant = await memoryBudget(context.env).takeFor("manifests", "upload", permits * permitBytes);
    const bytes = await readWhole(call.request.body, manifestBytesMax);
    if (bytes === null) return tooLarge();
    const refusal = await context.checkPush?.(call.repository);
    if (refusal) return refusal;
    // The body may have taken long. The credential or its permission may have ended, or read-only mode
    // may have begun, and a push accepted then could miss the registry's last backup.
    const need: Need = {
      type: "repository",
      repository: call.repository,
      actions: ["pull", "push"],
    };
    const checked = await context.auth?.check(callerOf(call.request), need);
    if (checked?.ok === false) return authFailure(checked.error);
    const identity = checked?.value ?? call.identity;
    const allowed = { ...call, identity };
    if (stored !== null) return await pushStored(context, allowed, { target, bytes, stored });
    const mediaType = headerOf(call.request, "content-type");
    return await push(context, allowed, { target, bytes, mediaType });
  } finally {
    grant?.release();
    context.manifestBodies.leave(permits);
  }
}

/**
 * Most manifests take one permit, so many pushes can wait for a project's quota without being
 * rejected.
 */
const permitBytes = 64 * 1024;
const permitsMax = manifestBytesMax / permitBytes;

function tooLarge(): Reply {
  const message = `the manifest is larger than ${manifestBytesMax} bytes`;
  return failureReply("manifest-too-large", { message });
}

function parseTarget(call: Call): Target | Reply {
  const reference = parseReference(call.argument);
  if (!reference.ok) {
    return failureReply(reference.error, { detail: { reference: call.argument } });
  }
  const names = queryOf(call.request).getAll("tag");
  if (reference.value.type === "tag") return { tags: [reference.value.tag], digest: null };
  if (names.length > pushTagsMax) {
    return failureReply("tag-invalid", { message: `a push can set at most ${pushTagsMax} tags` });
  }
  const tags: Tag[] = [];
  for (const name of names) {
    const tag = parseTag(name);
    if (!tag.ok) return failureReply(tag.error, { detail: { tag: name } });
    if (!tags.includes(tag.value)) tags.push(tag.value);
  }
  return { tags, digest: reference.value.digest };
}

/** Returns null, without reading the rest, if the body exceeds `bytesMax`. */
async function readWhole(body: RequestBody, bytesMax: number): Promise<Buffer | null> {
  if ((body.bytes ?? 0) > bytesMax) return null;
  const parts: Buffer[] = [];
  let bytes = 0;
  try {
    await body.drain((chunk) => {
      bytes += chunk.byteLength;
      if (bytes > bytesMax) throw new IoError("too-large", "the request body is too large");
      parts.push(Buffer.from(chunk));
      return null;
    });
  } catch (error) {
    if (bytes > bytesMax) return null;
    throw error;
  }
  return Buffer.concat(parts);
}

/** Pushes a manifest that the repository has, without showing it to the client. */
async function pushStored(
  context: DistributionContext,
  call: Call,
  what: { readonly target: Target; readonly bytes: Buffer; readonly stored: string },
): Promise<Reply> {
  const parsed = parseDigest(what.stored);
  if (!parsed.ok || what.bytes.length > 0) {
    const message = "a push with Sampan-Stored-Digest needs a digest in that header, and no body";
    return failureReply("manifest-invalid", { message });
  }
  const digest = parsed.value;
  const found = await withSnapshot(context.store, (reader) =>
    findManifest(reader, call.repository, { type: "digest", digest }),
  );
  if (found === null) return failureReply("manifest-unknown", { detail: { digest } });
  const { content, bytes: end } = found;
  const bytes = Buffer.from(
    content.type === "inline"
      ? content.bytes
      : await readBlobBody(context.blobs.body(content.location, { start: 0, end })),
  );
  const target = { ...what.target, digest: what.target.digest ?? digest };
  return await push(context, call, { target, bytes, mediaType: found.mediaType });
}

async function push(
  context: DistributionContext,
  call: Call,
  what: { readonly target: Target; readonly bytes: Buffer; readonly mediaType: string | null },
): Promise<Reply> {
  const { target, bytes } = what;
  const manifest = parseManifest(bytes, what.mediaType);
  if (!manifest.ok) {
    return failureReply(manifest.error.code, { message: manifest.error.message });
  }
  const algorithm = target.digest === null ? "sha256" : digestAlgorithm(target.digest);
  const digest = computeDigest(bytes, algorithm);
  if (target.digest !== null && target.digest !== digest) {
    return failureReply("digest-mismatch", {
      detail: { expected: target.digest, computed: digest },
    });
  }
  const tagVersion = carriedVersionOf(call, context.env.clock.now());
  if (typeof tagVersion === "object") return tagVersion;
  const pushedMs = carriedPushTimeOf(call, context.env.clock.now());
  if (typeof pushedMs === "object") return pushedMs;
  const ageMsMin = carriedAgeOf(call);
  if (typeof ageMsMin === "object") return ageMsMin;
  const time = trustedTime(context.env.clock);
  const carriedMs = pushedMs ?? tagVersion;
  const origin: ManifestPush["origin"] =
    carriedMs === undefined
      ? undefined
      : {
          type: "replication",
          tagVersion,
          pushedMs: carriedMs,
          ifStored: headerOf(call.request, ifStoredHeader) === "true",
          mayBackdate: await mayDelete(context, call),
          losesTo: (own) =>
            winsByAge(
              { ...own, ...agesOf(own, time) },
              { tagVersion, pushedMs: carriedMs, ageMsMin },
            ),
        };
  const content = await storeContent(context, bytes);
  const record: ManifestPush = {
    repository: call.repository,
    tags: target.tags,
    digest,
    manifest: manifest.value,
    bytes: bytes.byteLength,
    content,
    sparse: context.sparseIndexes,
    actor: actorOf(call.identity),
    // Pushes share transactions, so they cannot use a store of their own for this.
    source: sourceOf(call),
    cause: carriedCauseOf(context, call),
    nowMs: context.env.clock.now(),
    origin,
    stamp: newStamp(time.history(), origin === undefined ? null : (ageMsMin ?? 0)),
  };
  const result = await putManifestRecord(context.store, record);
  if (result.ok) {
    if (result.value.surplus !== null) await context.blobs.delete(result.value.surplus);
    if (!(await repairManifest(context, record, bytes))) {
      return tryAgainReply("the stored manifest is damaged and could not be repaired; try again");
    }
    context.pieceHashing.prepare(manifest.value);
    const { subject } = result.value;
    context.deltas?.notePush(record.repository, record.digest);
    return pushedReply(call, record, { subject, named: target.digest === null ? [] : target.tags });
  }
  const { error } = result;
  // After an undetermined commit a record may reference the bytes, so they are left to the sweep.
  if (content.type === "location" && error.code !== "undetermined") {
    await context.blobs.delete(content.location);
  }
  switch (error.code) {
    case "contended":
    case "undetermined":
    case "content-unknown":
      return tryAgainReply("the repository is being modified concurrently; try again");
    case "manifest-blob-unknown":
      return failureReply(error.code, { detail: missingOf(manifest.value, error.digests) });
    case "size-mismatch": {
      const { digest, claimed, stored } = error;
      return failureReply("manifest-invalid", {
        message:
          `size mismatch for ${digest}: the manifest declares ${claimed} bytes, but the stored ` +
          `content has ${stored}`,
        detail: { digest, claimed, stored },
      });
    }
    case "project-unknown":
      return projectUnknownReply(call.repository, error);
    case "quota-exceeded":
      return quotaExceededReply(error, await quotaAdvice(context.store, call.repository));
    case "tag-immutable":
      return tagImmutableReply(call.repository, error.tag);
    case "tag-superseded":
      return failureReply(error.code);
    case "annotations-too-large":
      return failureReply("manifest-invalid", {
        message: "the manifest's annotations are too large for the referrers list",
      });
  }
}

/** The token of a push has no `delete` in its scope, so its account decides. */
async function mayDelete({ auth }: DistributionContext, call: Call): Promise<boolean> {
  return auth === null || auth.may(await auth.personOf(call.identity), call.repository, "delete");
}

/** A large manifest is made durable in the blob store before a record references it. */
async function storeContent(context: DistributionContext, bytes: Buffer): Promise<ManifestContent> {
  if (bytes.byteLength <= manifestInlineBytesMax) return { type: "inline", bytes };
  const file = await context.blobs.create();
  try {
    await file.append(bytes);
    await file.commit();
  } catch (error) {
    await context.blobs.delete(file.location);
    throw error;
  }
  return { type: "location", location: file.location };
}

interface Pushed {
  readonly subject: Digest | null;
  /** The tags from the query, each confirmed with an `OCI-Tag` header. */
  readonly named: readonly Tag[];
}

function pushedReply(call: Call, record: ManifestPush, pushed: Pushed): Reply {
  const { digest, repository } = record;
  const headers = [
    "Location",
    manifestUrl(call.request.origin, repository, digest),
    "Docker-Content-Digest",
    digest,
  ];
  if (pushed.subject !== null) headers.push("OCI-Subject", pushed.subject);
  for (const tag of pushed.named) headers.push("OCI-Tag", tag);
  return emptyReply(201, headers);
}

/** Only the first missing digests are reported, which is enough to find the mistake. */
const missingToldMax = 16;

function missingOf(manifest: Manifest, digests: readonly Digest[]): unknown {
  const kind = manifest.type === "index" ? "manifest" : "blob";
  return digests.slice(0, missingToldMax).map((digest) => ({ kind, digest }));
}
