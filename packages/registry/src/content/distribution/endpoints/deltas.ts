// The reads of the delta extension (@sampan/oci, model/deltas.ts), and its announcement.

import type { Reader, Snapshot } from "@sampan/kv/txn";
import {
  type DeltaBase,
  type Digest,
  deltaFormat,
  deltasHeader,
  deltaWaitMsMax,
  parseDigest,
  probeHeader,
  tagVersionHeader,
} from "@sampan/oci/model";
import { withSnapshot } from "../../../base/index.ts";
import { findBlob } from "../../blobs/blob-links.ts";
import type { ManifestStat } from "../../manifests/manifests.ts";
import type { DistributionContext } from "../context.ts";
import type { BlobPair, Deltas } from "../deltas.ts";
import { contentReply, emptyReply, failureReply, jsonReply, type Reply } from "../reply.ts";
import { type Call, type DistributionRequest, queryOf, requestWith } from "../request.ts";

const uncached = ["Cache-Control", "no-store"];

/** Adds the announcement to a response for one of Sampan's own clients. Hot path. */
export function offeringDeltas({ headers }: DistributionRequest, reply: Reply): Reply {
  if (headers[tagVersionHeader] === undefined && !headers["user-agent"]?.startsWith("sampan/"))
    return reply;
  return { ...reply, headers: [...reply.headers, deltasHeader, deltaFormat] };
}

export async function getDeltaBases(context: DistributionContext, call: Call): Promise<Reply> {
  const { deltas } = context;
  if (deltas === undefined) return noDelta("this registry makes no deltas");
  return await withSnapshot(context.store, async (reader) => {
    const blob = await findIntactBlob(reader, call, call.argument);
    if (blob === null) return failureReply("blob-unknown");
    const bases = await findOfferedBases({ ...context, deltas }, reader, call, blob.digest);
    return jsonReply(200, JSON.stringify({ size: blob.bytes, bases }), uncached);
  });
}

export async function getDelta(context: DistributionContext, call: Call): Promise<Reply> {
  const { deltas, store } = context;
  if (deltas === undefined) return noDelta("this registry makes no deltas");
  const query = queryOf(call.request);
  async function findPair(reader: Reader): Promise<BlobPair | null> {
    const [target, base] = await Promise.all([
      findIntactBlob(reader, call, call.argument),
      findIntactBlob(reader, call, query.get("base")),
    ]);
    return target && base && { repository: call.repository, base, target };
  }
  const pair = await withSnapshot(store, findPair);
  if (pair === null) return failureReply("blob-unknown");
  // With any two blobs, a client that may only pull could keep the thread busy and empty the cache.
  const offered = await withSnapshot(store, (reader) =>
    findOfferedBases({ ...context, deltas }, reader, call, pair.target.digest),
  );
  if (!offered.some(({ digest }) => digest === pair.base.digest))
    return noDelta("the registry does not offer this base for the blob");
  const waitMs = Math.min(Math.max(Number(query.get("wait")) || 0, 0), deltaWaitMsMax);
  const found = await deltas.get(pair, waitMs);
  if (!found.ok) return noDelta(found.error);
  const delta = found.value;
  if (delta === "pending") return emptyReply(202, uncached);
  // A blob may have been purged during the wait.
  if ((await withSnapshot(store, findPair)) === null) return failureReply("blob-unknown");
  const bytes = delta.size;
  const body = { type: "stream", bytes, open: async () => delta.read() } as const;
  return contentReply(200, { type: "application/octet-stream", bytes, body }, uncached);
}

async function findOfferedBases(
  context: DistributionContext & { readonly deltas: Deltas },
  reader: Snapshot,
  call: Call,
  digest: Digest,
): Promise<DeltaBase[]> {
  const { deltas, purges, pullPolicy, blocks } = context;
  const { repository } = call;
  await blocks?.refresh(reader);
  // A probe counts no violation of a pull policy.
  const headers = { ...call.request.headers, [probeHeader]: "1" };
  const probe = { ...call, request: requestWith(call.request, { method: "HEAD", headers }) };
  // The digest of a layer is enough to pull it, so a denied image must not reveal any.
  const isShown = async (manifest: ManifestStat): Promise<boolean> =>
    !(await purges?.hides(reader, repository, manifest)) &&
    !(await blocks?.check(context, probe, manifest)) &&
    (await pullPolicy.check(reader, probe, manifest)) === null;
  return deltas.findBases(reader, { repository, digest }, isShown);
}

/** Returns null if the text is no digest, or the repository has no intact blob with it. */
export async function findIntactBlob(
  reader: Reader,
  { repository }: Call,
  text: string | null,
): Promise<BlobPair["base"] | null> {
  const digest = parseDigest(text ?? "");
  if (!digest.ok) return null;
  const blob = await findBlob(reader, repository, digest.value);
  return blob === null || blob.isDamaged === true ? null : { ...blob, digest: digest.value };
}

export function noDelta(message: string): Reply {
  return failureReply("blob-unknown", { message });
}
