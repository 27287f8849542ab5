// Keeps a node's records up to date with a registry's answers, and answers from them during an outage.

import { type Clock, IoError, ok, type Result } from "@sampan/env";
import { verifyDigest } from "@sampan/oci/model";
import { type BlobRequest, inlineBytesMax } from "../wire/messages.ts";
import { cachedReferrers } from "./cached-referrers.ts";
import type { PrivateContent } from "./private-content.ts";
import type { BlobFacts, PublicContent, PublicRecord } from "./public-content.ts";
import { type Probe, recheck } from "./public-recheck.ts";
import { askForReferrers } from "./referrers.ts";
import { isDenial, isOutage, isUnconfirmed } from "./refusals.ts";
import { isBearerToken } from "./registry-tokens.ts";
import type {
  Caller,
  FoundManifest,
  FoundReferrers,
  ManifestRequest,
  ReferrersRequest,
  Refusal,
  Source,
} from "./source.ts";

export interface Records {
  readonly publicContent: PublicContent;
  /** Without it, only public content is served. */
  readonly privateContent?: PrivateContent | undefined;
}

export interface CheckedRecords extends Records {
  /** Asks the registry, without any effect on these records. */
  readonly probe: Probe;
}

type Ask<Wanted, Value> = (wanted: Wanted) => Promise<Result<Value, Refusal>>;

const lateMs = 15_000;
/** A suspension may be wrong, so it only keeps a record from standing in for the registry's answer. */
const anyRecord = { evenSuspended: true };

/** Returns the answer, or the result of `recall` if the registry is down and that is not null. */
export async function orDuringOutage<Value>(
  asking: Promise<Result<Value, Refusal>>,
  recall: () => Promise<Value | null> | Value | null,
): Promise<Result<Value, Refusal>> {
  let answer: Result<Value, Refusal>;
  try {
    answer = await asking;
  } catch (error) {
    const known = error instanceof IoError ? await recall() : null;
    if (known === null) throw error;
    return ok(known);
  }
  const known = !answer.ok && isOutage(answer.error) ? await recall() : null;
  return known === null ? answer : ok(known);
}

/**
 * Like `orDuringOutage`, but also recalls if the answer is late. A supernode waits minutes for a slow
 * registry, which is worthwhile only for content that is not on record.
 */
function orWhenLate<Value>(
  clock: Clock,
  asking: Promise<Result<Value, Refusal>>,
  recall: () => Promise<Value | null>,
): Promise<Result<Value, Refusal>> {
  return new Promise((resolve, reject) => {
    const late = clock.timer(lateMs, () => {
      recall().then((known) => known !== null && resolve(ok(known)), reject);
    });
    void orDuringOutage(asking, recall)
      .then(resolve, reject)
      .finally(() => late.cancel());
  });
}

async function recordRefusal(
  { privateContent, probe, publicContent }: CheckedRecords,
  wanted: Caller & { readonly reference: string },
  refusal: Refusal,
  askedMs: number,
): Promise<void> {
  const wasPublic = publicContent.has(wanted, wanted.reference);
  publicContent.refused(wanted, wanted.reference, refusal);
  // The client needs the challenge to log in, and does not wait for the probes.
  if (wanted.credential === "" && isDenial(refusal))
    void recheck(publicContent, probe, wanted, wasPublic);
  await privateContent?.refused(wanted, wanted.reference, refusal, askedMs);
}

/** Records the answer to a manifest request, and replaces it if the registry is down. */
export function recordedManifest(
  records: CheckedRecords,
  request: ManifestRequest,
  ask: Ask<ManifestRequest, FoundManifest>,
): Promise<Result<FoundManifest, Refusal>> {
  const { privateContent, publicContent } = records;
  const recall = async (wanted: ManifestRequest): Promise<FoundManifest | null> => {
    const known =
      publicContent.findManifest(wanted) ?? (await privateContent?.findManifest(wanted));
    return known ? { ...known, pull: "recalled" } : null;
  };
  const record: typeof ask = async (wanted) => {
    const askedMs = publicContent.clock.now();
    const contents = [publicContent, privateContent];
    let answer = await ask(wanted);
    const isRecorded = (): boolean =>
      contents.some((content) => content?.has(wanted, wanted.reference));
    if (!answer.ok && isUnconfirmed(answer.error) && isRecorded()) {
      const { pulledAgoMs: _, ...uncounted } = wanted;
      const whole = await ask({ ...uncounted, head: false, isPreheat: true });
      answer = whole.ok && wanted.head ? ok({ ...whole.value, content: null }) : whole;
    }
    if (answer.ok && answer.value.freshness === "recalled") {
      // A supernode that had seen the tag move on would have made this node forget its record.
      const own = await recall(wanted);
      if (own !== null && own.digest !== answer.value.digest) return ok(own);
    }
    if (answer.ok && answer.value.isLoginRequired) publicContent.removeRegistry(wanted);
    if (answer.ok) for (const content of contents) content?.addManifest(wanted, answer.value);
    else await recordRefusal(records, wanted, answer.error, askedMs);
    return answer;
  };
  const isPublic = (): boolean => publicContent.findManifest(request, anyRecord) !== null;
  return orWithoutToken(request, isPublic, (wanted) =>
    orWhenLate(publicContent.clock, record(wanted), () => recall(wanted)),
  );
}

export interface BlobLookup<Value> {
  readonly ask: Ask<BlobRequest, Value>;
  /** Returns the answer during an outage, or null if the node cannot serve the recorded blob. */
  readonly recall: (record: PublicRecord) => Promise<Value | null> | Value | null;
}

/** The same for a request that authorizes a blob. */
export function recordedBlob<Value extends Pick<BlobFacts, "bytes"> & Partial<BlobFacts>>(
  records: CheckedRecords,
  request: BlobRequest,
  { ask, recall }: BlobLookup<Value>,
): Promise<Result<Value, Refusal>> {
  const { privateContent, publicContent } = records;
  const record: typeof ask = async (wanted) => {
    const askedMs = publicContent.clock.now();
    const answer = await ask(wanted);
    if (answer.ok) {
      for (const content of [publicContent, privateContent])
        content?.addBlob(wanted, { content: null, ...answer.value });
    } else
      await recordRefusal(records, { ...wanted, reference: wanted.digest }, answer.error, askedMs);
    return answer;
  };
  const usable = (known: PublicRecord | null | undefined) => (known ? recall(known) : null);
  const isPublic = (): boolean => publicContent.findBlob(request, anyRecord) !== null;
  return orWithoutToken(request, isPublic, (wanted) =>
    orWhenLate(publicContent.clock, record(wanted), async () => {
      return (
        (await usable(publicContent.findBlob(wanted))) ??
        usable(await privateContent?.findBlob(wanted))
      );
    }),
  );
}

/** Replaces the answer to a request for an attestation's referrers if the registry is down. */
export function orCachedReferrers(
  { privateContent, publicContent }: Records,
  request: ReferrersRequest,
  ask: Ask<ReferrersRequest, FoundReferrers>,
): Promise<Result<FoundReferrers, Refusal>> {
  const findPublic = (): FoundReferrers | null => cachedReferrers(publicContent, request);
  const isPublic = (): boolean => findPublic() !== null;
  return orWithoutToken(request, isPublic, (wanted) =>
    orWhenLate(publicContent.clock, ask(wanted), async () => {
      return findPublic() ?? (await privateContent?.findReferrers(wanted)) ?? null;
    }),
  );
}

/**
 * Repeats a request for public content anonymously if the registry rejects its token. The token may
 * have expired while the token service is down, and only an anonymous refusal withdraws the content.
 */
async function orWithoutToken<Wanted extends Caller, Value>(
  wanted: Wanted,
  isPublic: () => boolean,
  ask: Ask<Wanted, Value>,
): Promise<Result<Value, Refusal>> {
  const answer = await ask(wanted);
  const isRejected = !answer.ok && answer.error.status === 401 && isBearerToken(wanted.credential);
  if (!isRejected || !isPublic()) return answer;
  const anonymous = await ask({ ...wanted, credential: "" });
  return anonymous.ok ? anonymous : answer;
}

/** Makes the source remember proofs of possession for recorded blobs. */
export function withProofs(source: Source, { privateContent, publicContent }: Records): Source {
  return {
    ...source,
    hasProved: (wanted) =>
      publicContent.findBlob(wanted, anyRecord)?.proved === true ||
      privateContent?.authorizedBlob(wanted)?.proved === true,
    markProved: (wanted) => {
      publicContent.markProved(wanted);
      privateContent?.markProved(wanted);
    },
  };
}

/** Returns a supernode's source, which keeps answering from its records during an outage. */
export function withPublicContent(
  source: Source,
  publicContent: PublicContent,
  privateContent?: PrivateContent,
): Source {
  const records = { publicContent, privateContent };
  const checked = (signal: AbortSignal): CheckedRecords => {
    return { ...records, probe: (request) => source.manifest(request, signal) };
  };
  const contentOf = (wanted: BlobRequest): Uint8Array | null | undefined =>
    publicContent.findBlob(wanted, anyRecord)?.content ??
    privateContent?.authorizedBlob(wanted)?.content;
  return {
    ...withProofs(source, records),
    manifest: (wanted, signal) => {
      if (wanted.isProbe) return source.manifest(wanted, signal);
      return recordedManifest(checked(signal), wanted, (one) => source.manifest(one, signal));
    },
    find: (wanted, signal, wholeBytes) => {
      return recordedBlob(checked(signal), wanted, {
        ask: (one) => source.find(one, signal, contentOf(one) ? undefined : wholeBytes),
        recall: ({ bytes, proved }) =>
          proved || bytes <= inlineBytesMax ? { bytes, ranges: true, isRecalled: true } : null,
      });
    },
    referrers: (wanted, signal) => {
      return orCachedReferrers(records, wanted, (one) => askForReferrers(source, one, signal));
    },
    read: async (wanted, range, signal) => {
      const { start, end } = range;
      const content = contentOf(wanted);
      if (content && end <= content.length) return ok(once(content.subarray(start, end)));
      const read = await source.read(wanted, range, signal);
      const isSmall = start === 0 && end <= inlineBytesMax;
      return read.ok && isSmall ? ok(recording(read.value, records, wanted)) : read;
    },
  };
}

async function* once(content: Uint8Array): AsyncGenerator<Uint8Array> {
  yield content;
}

/** Passes the chunks on, and records them if they are the whole blob. */
async function* recording(
  chunks: AsyncIterable<Uint8Array>,
  { privateContent, publicContent }: Records,
  wanted: BlobRequest,
): AsyncGenerator<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) {
    parts.push(chunk);
    yield chunk;
  }
  const content = Buffer.concat(parts);
  if (!verifyDigest(wanted.digest, content)) return;
  publicContent.addContent(wanted, content);
  privateContent?.addContent(wanted, content);
}
