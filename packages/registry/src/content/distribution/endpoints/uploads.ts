// Blob uploads (OCI distribution-spec, end-4 to end-6, end-11, end-13, end-14): a session of POST,
// PATCH and PUT, a monolithic POST, or a mount. The bytes are durable before the single transaction
// that makes them a blob of the repository and ends the upload.

import { assert, errorCode } from "@sampan/env";
import type { ResizableGrant } from "@sampan/env/memory";
import {
  type Digest,
  type DigestAlgorithm,
  digestAlgorithm,
  distributionErrors,
  formatUploadRange,
  isDigestAlgorithm,
  parseDigest,
} from "@sampan/oci/model";
import { actorOf } from "../../../access/index.ts";
import {
  clientOf,
  newBlobLocation,
  projectOf,
  uploadConflict,
  withSnapshot,
} from "../../../base/index.ts";
import { commitBlob, type FoundBlob } from "../../blobs/blob-links.ts";
import { readBlobRecord } from "../../damage/damage.store.ts";
import { quotaAdvice } from "../../lazy-pull/explanations.ts";
import type { QuotaExcess } from "../../quotas/quota.core.ts";
import { noteRefusal } from "../../quotas/quotas.store.ts";
import { withReleasedQuota } from "../../repositories/repository-removal.ts";
import { createUpload, findUpload, type Upload } from "../../uploads/uploads.ts";
import type { DistributionContext } from "../context.ts";
import { blobUrl, uploadUrl } from "../links.ts";
import {
  bareReply,
  emptyReply,
  failureReply,
  projectUnknownReply,
  quotaExceededReply,
  type Reply,
  tooBusyReply,
  tryAgainReply,
} from "../reply.ts";
import { type Call, headerOf, queryOf, type RequestBody } from "../request.ts";
import { UploadAllowance } from "../uploads/allowance.ts";
import { takeUploadMemory } from "../uploads/intake.ts";
import { verifyExistingBlob } from "../uploads/repair.ts";
import { withRoomForRetry } from "../uploads/room-for-retry.ts";
import type { UploadSession } from "../uploads/sessions.ts";
import { UnrecordedError } from "../uploads/staged-upload.ts";
import {
  type ChunkRefusal,
  chunkBytesMin,
  decideChunk,
  decideReceived,
  decideTooMuch,
} from "../uploads/upload.core.ts";
import {
  digestOfStored,
  discardCopy,
  discardStaged,
  discardUpload,
  isBlobFailure,
  keepsUpload,
  openUpload,
  statUpload,
  tryDiscard,
  type UploadFile,
} from "../uploads/upload-files.ts";
import { mount } from "./mount.ts";
import { isBlobWhole } from "./whole.ts";

export async function postUpload(context: DistributionContext, call: Call): Promise<Reply> {
  const query = queryOf(call.request);
  const digest = parseOptionalDigest(query.get("digest"));
  if (digest !== null && !digest.ok) {
    return failureReply(digest.error, { detail: { digest: query.get("digest") } });
  }
  const algorithm = query.get("digest-algorithm") ?? "sha256";
  // Reject it now, not after the last byte.
  if (!isDigestAlgorithm(algorithm)) return failureReply("digest-unsupported");
  const mounted = await mount(context, call, query);
  if (mounted?.ok === true) return blobCreated(call, mounted.value);
  if (mounted !== null) return await denyForQuota(context, call, mounted.error);
  const upload = await begin(context, call);
  if ("status" in upload) return upload;
  if (digest !== null) return await pushWhole(context, call, { upload, digest: digest.value });
  if (algorithm !== "sha256") await remember(context, upload, algorithm);
  return emptyReply(202, [
    ...progress(call, upload.id, 0),
    "OCI-Chunk-Min-Length",
    String(chunkBytesMin),
  ]);
}

function parseOptionalDigest(text: string | null) {
  return text === null ? null : parseDigest(text);
}

async function begin(context: DistributionContext, call: Call): Promise<Upload | Reply> {
  const record = {
    ...(await placeNewUpload(context)),
    id: context.env.random.uuid(),
    repository: call.repository,
    startedMs: context.env.clock.now(),
    actor: actorOf(call.identity),
  };
  const created = await createUpload(context.store, record);
  if (created.ok) return created.value;
  const { code } = created.error;
  // After an undetermined commit a record may reference the bytes, so they are left to the sweep.
  if (code !== "undetermined" && record.staged === undefined) {
    await context.blobs.delete(record.location);
  }
  switch (code) {
    case "project-unknown":
      return projectUnknownReply(call.repository, created.error);
    case "contended":
    case "undetermined":
      return tryAgainReply("the project is being modified concurrently; try again");
  }
}

/** Stages the upload, or else creates its location, which must exist before a record references it. */
async function placeNewUpload({
  env,
  blobs,
}: DistributionContext): Promise<Pick<Upload, "location" | "staged">> {
  if (blobs.isRemote === true) {
    const staged = { bytes: new Uint8Array(0), modifiedMs: env.clock.now() };
    return { location: newBlobLocation(env.random), staged };
  }
  const file = await blobs.create();
  await file.close();
  return { location: file.location };
}

/**
 * Records the digest algorithm that the client announced, so the body is hashed with it as it
 * streams.
 */
async function remember(
  context: DistributionContext,
  upload: Upload,
  algorithm: DigestAlgorithm,
): Promise<void> {
  const session = await context.sessions.enter(upload.id);
  assert(session !== null, "a new upload has no other writer");
  context.sessions.align(session, 0, algorithm);
  context.sessions.leave(session);
}

/**
 * A monolithic upload (POST with `?digest=`). The client never learns its id, so any failure
 * discards it.
 */
async function pushWhole(
  context: DistributionContext,
  call: Call,
  what: { readonly upload: Upload; readonly digest: Digest },
): Promise<Reply> {
  let reply: Reply | null = null;
  try {
    const { digest } = what;
    const existing = await withSnapshot(context.store, (reader) => readBlobRecord(reader, digest));
    reply = await withUpload(context, call, what.upload, (target) =>
      finish(context, call, { ...target, digest, existing }),
    );
    return await orFound(context, call, { reply, digest });
  } finally {
    if (reply?.status !== 201) await tryDiscard(context.env, context, what.upload);
  }
}

export async function patchUpload(context: DistributionContext, call: Call): Promise<Reply> {
  const upload = await find(context, call);
  if (upload === null) return unknownUpload(call.argument);
  return await withUpload(context, call, upload, async (target) => {
    const refusal = await receive(context, call, { ...target, digest: null });
    if (refusal !== null) return refusal;
    // Close before responding, so that a failed background write is never acknowledged.
    await target.file.close();
    return emptyReply(202, progress(call, target.upload.id, target.file.bytes));
  });
}

export async function putUpload(context: DistributionContext, call: Call): Promise<Reply> {
  const text = queryOf(call.request).get("digest");
  if (text === null)
    return failureReply("digest-invalid", { message: "the digest query parameter is missing" });
  const digest = parseDigest(text);
  if (!digest.ok) return failureReply(digest.error, { detail: { digest: text } });
  const [upload, existing] = await withSnapshot(context.store, (reader) =>
    Promise.all([
      findUpload(reader, call.repository, call.argument),
      readBlobRecord(reader, digest.value),
    ]),
  );
  const reply =
    upload === null
      ? unknownUpload(call.argument)
      : await withUpload(context, call, upload, (target) =>
          finish(context, call, { ...target, digest: digest.value, existing }),
        );
  return await orFound(context, call, { reply, digest: digest.value });
}

/**
 * Turns "upload unknown" into success if the blob exists: the client is retrying after a lost or
 * undetermined response.
 */
async function orFound(
  context: DistributionContext,
  call: Call,
  { reply, digest }: { readonly reply: Reply; readonly digest: Digest },
): Promise<Reply> {
  if (reply.status !== distributionErrors["upload-unknown"].status) return reply;
  // A damaged blob must be pushed again, which repairs it.
  const isThere = await isBlobWhole(context, { repository: call.repository, digest });
  return isThere ? blobCreated(call, digest) : reply;
}

export async function getUpload(context: DistributionContext, call: Call): Promise<Reply> {
  const upload = await find(context, call);
  const stat = upload === null ? null : await statUpload(context.blobs, upload);
  if (upload === null || stat === null) return unknownUpload(call.argument);
  return bareReply(204, progress(call, upload.id, stat.bytes));
}

export async function deleteUpload(context: DistributionContext, call: Call): Promise<Reply> {
  const upload = await find(context, call);
  if (upload === null) return unknownUpload(call.argument);
  const session = await context.sessions.enter(upload.id);
  if (session === null) return await refuseSecondWriter(context, call, upload);
  try {
    const discarded = await discardUpload(context, upload);
    if (discarded.ok) {
      context.sessions.dropHash(session);
      session.verified = null;
      return bareReply(204, []);
    }
    return discarded.error.code === "upload-unknown"
      ? unknownUpload(upload.id)
      : tryAgainReply("the upload is being modified concurrently; try again");
  } finally {
    context.sessions.leave(session);
  }
}

interface Target {
  readonly upload: Upload;
  readonly session: UploadSession;
  readonly file: UploadFile;
  readonly memory: ResizableGrant;
}

interface FinalTarget extends Target {
  readonly digest: Digest;
  /** The stored copy of the blob when the request began. */
  readonly existing: FoundBlob | null;
}

async function find(context: DistributionContext, call: Call): Promise<Upload | null> {
  return await withSnapshot(context.store, (reader) =>
    findUpload(reader, call.repository, call.argument),
  );
}

async function findAgain(context: DistributionContext, upload: Upload): Promise<Upload | null> {
  return await withSnapshot(context.store, (reader) =>
    findUpload(reader, upload.repository, upload.id),
  );
}

/**
 * Runs `work` as the upload's only writer in this process, within the limit on concurrent uploads.
 */
async function withUpload(
  context: DistributionContext,
  call: Call,
  upload: Upload,
  work: (target: Target) => Promise<Reply>,
): Promise<Reply> {
  const who = sharerOf(call);
  const entry = context.uploadBodies.enter(who);
  if (entry === "no-share") return tooBusyReply("too many concurrent uploads from this client");
  if (entry === "full") return tooBusyReply("too many concurrent uploads");
  // The request that holds the session may change the staged bytes.
  const isStale = upload.staged !== undefined && context.sessions.isBusy(upload.id);
  const session = await context.sessions.enter(upload.id);
  try {
    const current = isStale ? await findAgain(context, upload) : upload;
    if (current === null) return unknownUpload(upload.id);
    if (session === null) return await refuseSecondWriter(context, call, current);
    const memory = await takeUploadMemory(context.env, call.request.body, who);
    return await withFile(context, { upload: current, session, memory }, work).finally(
      memory.release,
    );
  } catch (error) {
    if (error instanceof UnrecordedError)
      return tryAgainReply("the metadata store is busy; try again");
    if (errorCode(error) !== uploadConflict) throw error;
    const current = await findAgain(context, upload);
    if (current === null) return unknownUpload(upload.id);
    return await refuseSecondWriter(context, call, current);
  } finally {
    context.uploadBodies.leave(who);
    if (session !== null) context.sessions.leave(session);
  }
}

/**
 * The key of the per-client limit: the user, regardless of token, or the address of an anonymous
 * client.
 */
function sharerOf({ identity, request }: Call): string {
  const name = identity.type === "anonymous" ? null : identity.name;
  return name === null ? `address ${clientOf(request.clientAddress)}` : `user ${name}`;
}

async function refuseSecondWriter(
  context: DistributionContext,
  call: Call,
  upload: Upload,
): Promise<Reply> {
  const stored = (await statUpload(context.blobs, upload))?.bytes ?? 0;
  return failureReply("chunk-out-of-order", {
    message: "another request is writing to this upload",
    headers: progress(call, upload.id, stored),
  });
}

async function withFile(
  context: DistributionContext,
  held: Omit<Target, "file">,
  work: (target: Target) => Promise<Reply>,
): Promise<Reply> {
  const { upload, session } = held;
  const file = await openUpload(context, upload);
  if (file === null) return unknownUpload(upload.id);
  // Another registry may have stored other bytes of the same length since the last request.
  if (file.bytes > 0 && file.revision !== session.revision) context.sessions.dropHash(session);
  try {
    const reply = await work({ ...held, file });
    await file.close();
    return reply;
  } catch (error) {
    const closeError = await closeErrorOf(file);
    if (closeError === null && !isBlobFailure(error)) throw error;
    // After a disk failure the stored bytes are unknown, so the client must restart the upload.
    if (keepsUpload(closeError ?? error) && file.isStranded !== true)
      context.sessions.dropHash(session);
    else await discard(context, held);
    throw error;
  } finally {
    session.revision = file.revision;
  }
}

/** Closes the file. Returns the error if that fails, or else null. */
async function closeErrorOf(file: UploadFile): Promise<unknown> {
  try {
    await file.close();
    return null;
  } catch (error) {
    return error;
  }
}

async function discard(
  context: DistributionContext,
  held: { readonly upload: Upload; readonly session: UploadSession },
): Promise<void> {
  context.sessions.dropHash(held.session);
  await tryDiscard(context.env, context, held.upload);
}

/** Appends the request's body to the upload. Returns null, or the reply that rejects the request. */
async function receive(
  context: DistributionContext,
  call: Call,
  target: Target & { readonly digest: Digest | null },
): Promise<Reply | null> {
  const { session, file, digest } = target;
  const { body } = call.request;
  context.sessions.align(session, file.bytes, digest === null ? null : digestAlgorithm(digest));
  if (body.bytes === 0) return null;
  const decision = decideChunk({
    contentRange: headerOf(call.request, "content-range"),
    contentLength: body.bytes,
    stored: file.bytes,
  });
  if (decision.type === "refuse") return refuse(call, target, decision);
  const { bytesMax, bytesExpected } = decision;
  const storedBytes = file.bytes;
  const allowance = allowanceOf(context, target.upload);
  if (allowance !== null && bytesExpected !== null) {
    const request = { neededBytes: storedBytes + bytesExpected, isOpenEnded: false };
    if (!(await allowance.grant(request)))
      return await refuseGrant(context, call, target, allowance);
  }
  // A client that splits a blob gives each chunk a range.
  const isWhole = storedBytes === 0 && !headerOf(call.request, "content-range");
  if (bytesExpected !== null)
    await file.expect?.(bytesExpected, isWhole || digest !== null ? "rest" : "chunk");
  const metered = allowance !== null && bytesExpected === null;
  const source = metered ? allowance.meter(body, storedBytes) : body;
  const store = (from: RequestBody) =>
    context.intake.receive(from, { file, hash: session.hash, bytesMax, memory: target.memory });
  try {
    const received =
      isWhole && bytesExpected === null
        ? await withRoomForRetry(context.blobs, { body: source, file }, store)
        : await store(source);
    const refusal = decideReceived(bytesExpected, received);
    return refusal === null ? null : refuse(call, target, refusal);
  } catch (error) {
    if (errorCode(error) !== "too-large") throw error;
    if (allowance === null || allowance.refusal === null) {
      return refuse(call, target, decideTooMuch(bytesExpected));
    }
    // Sending this request again would append the stored part of its body a second time.
    if (file.bytes > storedBytes) await closeAndDiscard(context, target);
    return await refuseGrant(context, call, target, allowance);
  }
}

/** Returns null if the project has no limit. */
function allowanceOf(context: DistributionContext, upload: Upload): UploadAllowance | null {
  const project = upload.isLimited === true ? projectOf(upload.repository) : null;
  return project === null ? null : new UploadAllowance(context, project, upload.id);
}

async function refuseGrant(
  context: DistributionContext,
  call: Call,
  target: Target,
  { refusal }: UploadAllowance,
): Promise<Reply> {
  assert(refusal !== null, "a grant was refused");
  switch (refusal.code) {
    case "quota-exceeded":
      await closeAndDiscard(context, target);
      return await denyForQuota(context, call, refusal);
    case "allowance-used":
      return tooBusyReply(
        "unfinished uploads fill the project's storage quota; retry when they have finished or expired",
      );
    case "contended":
    case "undetermined":
      return tryAgainReply("the project is being modified concurrently; try again");
  }
}

async function closeAndDiscard(context: DistributionContext, target: Target): Promise<void> {
  target.file.forgetAppended?.();
  await target.file.close();
  await discard(context, target);
}

async function denyForQuota(
  context: DistributionContext,
  { repository, identity }: Call,
  excess: QuotaExcess,
): Promise<Reply> {
  const nowMs = context.env.clock.now();
  await noteRefusal(context.store, { repository, actor: actorOf(identity), nowMs });
  return quotaExceededReply(excess, await quotaAdvice(context.store, repository));
}

/** Receives the body of the final request, verifies the whole upload and commits it as a blob. */
async function finish(
  context: DistributionContext,
  call: Call,
  target: FinalTarget,
): Promise<Reply> {
  const { session, file, digest } = target;
  if (!(await isAlreadyStored(context, call, target))) {
    const refusal = await receive(context, call, target);
    if (refusal !== null) return refusal;
    const computed = await digestOfStored(context, { session, file }, digest);
    if (computed !== digest) {
      await discardMismatch(context, target);
      return failureReply("digest-mismatch", { detail: { expected: digest, computed } });
    }
  }
  const bytes = file.bytes;
  await file.commit();
  session.verified = { digest, location: file.location, bytes };
  return await commit(context, call, { ...target, bytes });
}

/** Recognises the retry of a request that stored its body but did not write the record. */
async function isAlreadyStored(
  context: DistributionContext,
  call: Call,
  target: FinalTarget,
): Promise<boolean> {
  const { session, file, digest } = target;
  const { verified } = session;
  if (
    verified?.digest === digest &&
    verified.location === file.location &&
    verified.bytes === file.bytes
  ) {
    return true;
  }
  // Without a body, the caller hashes the stored bytes anyway.
  if (file.isComplete !== true || call.request.body.bytes === 0) return false;
  return (await digestOfStored(context, target, digest)) === digest;
}

/** Keeps an upload whose staged bytes have changed since this request read them: they may be right. */
async function discardMismatch(context: DistributionContext, target: Target): Promise<void> {
  const { upload, file } = target;
  const hasMoved = file.location !== upload.location;
  if (upload.staged === undefined || hasMoved) return await closeAndDiscard(context, target);
  file.forgetAppended?.();
  await discardStaged(context.store, upload, upload.staged.bytes);
}

/** The blob exists only once this transaction has committed. */
async function commit(
  context: DistributionContext,
  call: Call,
  target: FinalTarget & { readonly bytes: number },
): Promise<Reply> {
  const { upload, session, digest, bytes } = target;
  const { repository, id: uploadId } = upload;
  const { location } = target.file;
  const isStored = await verifyExistingBlob(context, target, location);
  const nowMs = context.env.clock.now();
  const record = { repository, digest, location, bytes, uploadId, isStored, nowMs };
  const committed = await withReleasedQuota(context.store, repository, () =>
    commitBlob(context.store, record),
  );
  if (committed.ok) {
    session.verified = null;
    const { surplus } = committed.value;
    if (surplus !== null) await context.blobs.delete(surplus);
    return blobCreated(call, digest);
  }
  const failure = committed.error;
  if (failure.code === "contended" || failure.code === "undetermined") {
    return tryAgainReply("the blob is being modified concurrently; try again");
  }
  if (failure.code !== "upload-unknown") await discard(context, target);
  if (upload.staged !== undefined) await discardCopy(context, upload, location);
  switch (failure.code) {
    case "upload-unknown":
      return unknownUpload(uploadId);
    case "project-unknown":
      return projectUnknownReply(repository, failure);
    case "quota-exceeded":
      return await denyForQuota(context, call, failure);
  }
}

function refuse(call: Call, target: Target, refusal: ChunkRefusal): Reply {
  const headers = progress(call, target.upload.id, target.file.bytes);
  return failureReply(refusal.error, { message: refusal.message, headers });
}

function unknownUpload(id: string): Reply {
  return failureReply("upload-unknown", { detail: { upload: id } });
}

/** Returns the headers with the upload's URL and current offset. */
function progress(call: Call, id: string, stored: number): string[] {
  const { origin } = call.request;
  return [
    "Location",
    uploadUrl(origin, call.repository, id),
    "Range",
    formatUploadRange(stored),
    "Docker-Upload-UUID",
    id,
  ];
}

function blobCreated(call: Call, digest: Digest): Reply {
  return emptyReply(201, [
    "Location",
    blobUrl(call.request.origin, call.repository, digest),
    "Docker-Content-Digest",
    digest,
  ]);
}
