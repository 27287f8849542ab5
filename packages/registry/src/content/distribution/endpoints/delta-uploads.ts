// The writes of the delta extension (@sampan/oci, model/deltas.ts). A rebuilt blob is stored by the
// handler of a monolithic upload, so the same quotas and limits apply.

import type { Scratch } from "@sampan/delta";
import { deltaBytesMax, sizeRatioMax } from "@sampan/delta/choice";
import { waitAtMost } from "@sampan/env/async";
import { type Digest, deltaWaitMsMax, linkProbeBytes, parseDigest } from "@sampan/oci/model";
import { withSnapshot } from "../../../base/index.ts";
import type { DistributionContext } from "../context.ts";
import { bareReply, emptyReply, failureReply, type Reply } from "../reply.ts";
import { type Call, queryOf, type RequestBody, requestWith } from "../request.ts";
import { findIntactBlob, noDelta } from "./deltas.ts";
import { postUpload } from "./uploads.ts";

export async function putDelta(context: DistributionContext, call: Call): Promise<Reply> {
  const { deltas, deltaUploads } = context;
  if (deltas === undefined) return noDelta("this registry accepts no deltas");
  const parsed = parseDigest(call.argument);
  if (!parsed.ok) return failureReply(parsed.error, { detail: { digest: call.argument } });
  const digest = parsed.value;
  const key = `${call.repository}@${digest}`;
  const { body } = call.request;
  if (body.bytes === 0) {
    const running = deltaUploads.get(key);
    return running ? await awaitRebuild(context, running) : noDelta("no rebuild is in progress");
  }
  const query = queryOf(call.request);
  const base = await withSnapshot(context.store, (reader) =>
    findIntactBlob(reader, call, query.get("base")),
  );
  if (base === null) return noDelta("the repository does not have the base of the delta");
  // The base has counted for the quota, so it also bounds the temporary space that a client can take.
  const size = Number(query.get("size"));
  const isSizeValid = Number.isSafeInteger(size) && size <= base.bytes * sizeRatioMax;
  if (!isSizeValid || body.bytes === null || body.bytes > deltaBytesMax(size)) {
    const message =
      "the delta is too large for its blob, or the blob for its base; upload it whole";
    return failureReply("size-invalid", { message });
  }
  const received = Promise.withResolvers<void>();
  const delta = chunksOf(body, received.resolve);
  const storing = deltas.rebuild({ base, delta, digest, size }).then(async (rebuilt) => {
    if (!rebuilt.ok) return noDelta(`${rebuilt.error}; upload the blob whole`);
    using blob = rebuilt.value;
    return await storeRebuilt(context, call, digest, blob);
  });
  const forget = (): boolean => deltaUploads.get(key) === storing && deltaUploads.delete(key);
  deltaUploads.set(key, storing);
  storing.then(forget, forget);
  await Promise.race([received.promise, storing]);
  return await awaitRebuild(context, storing);
}

export async function postLinkProbe(_: DistributionContext, { request }: Call): Promise<Reply> {
  if (request.body.bytes === null || request.body.bytes > linkProbeBytes) {
    const message = `a probe needs a Content-Length of at most ${linkProbeBytes}`;
    return failureReply("size-invalid", { message });
  }
  await request.body.drain(() => null);
  return bareReply(204, []);
}

async function awaitRebuild({ env }: DistributionContext, storing: Promise<Reply>): Promise<Reply> {
  return (await waitAtMost(env, deltaWaitMsMax, storing)) ?? emptyReply(202);
}

function storeRebuilt(
  context: DistributionContext,
  call: Call,
  digest: Digest,
  blob: Scratch,
): Promise<Reply> {
  const body: RequestBody = {
    bytes: blob.size,
    async drain(take) {
      for await (const chunk of blob.read()) await take(chunk);
    },
  };
  const request = requestWith(call.request, { query: `digest=${digest}`, body });
  return postUpload(context, { ...call, request });
}

/** Turns a pushed body into a stream. Each chunk is a copy. If the reader stops, the rest is discarded. */
async function* chunksOf(body: RequestBody, onEnd: () => void): AsyncGenerator<Uint8Array> {
  const queue: Uint8Array[] = [];
  let arrived = Promise.withResolvers<void>();
  let taken = Promise.withResolvers<void>();
  let isOver = false;
  const draining = body.drain((chunk) => {
    if (isOver) return null;
    queue.push(Buffer.from(chunk));
    arrived.resolve();
    return taken.promise;
  });
  const end = (): void => {
    isOver = true;
    arrived.resolve();
    taken.resolve();
  };
  draining.then(end, end);
  try {
    while (!isOver || queue.length > 0) {
      if (queue.length === 0) await arrived.promise;
      const served = taken;
      [arrived, taken] = [Promise.withResolvers(), Promise.withResolvers()];
      served.resolve();
      yield* queue.splice(0);
    }
    await draining;
  } finally {
    end();
    onEnd();
  }
}
