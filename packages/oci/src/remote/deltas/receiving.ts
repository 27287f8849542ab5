// Decides whether a blob travels as a delta, and from which base. Copies and proxy caches share it.

import { blobBytesMin } from "@sampan/delta/choice";
import { AssertionError } from "@sampan/env";
import { type Digest, linkProbeBytes } from "../../model/index.ts";
import type { DeltaLink, Timing } from "./link.ts";
import type { DeltaPair, RemoteDelta, RemoteDeltas } from "./requests.ts";

export interface DeltaRoute {
  readonly source: RemoteDeltas;
  readonly link: DeltaLink;
  readonly signal: AbortSignal;
  /** Returns true if the receiver has this blob. */
  hasBase(digest: Digest): Promise<boolean>;
  /** Moves the first `linkProbeBytes` of the blob over the link, and discards them. */
  probe(timing: Timing): Promise<unknown>;
}

/** On an unmeasured link a smaller blob travels whole, which measures the link at no cost. */
const probedBytesMin = 4 * linkProbeBytes;
/** Stands in for an unknown size. A link that is too fast for this is too fast for any blob. */
const largeBytes = 2 ** 30;

/** Returns null if the blob should travel whole. It does not wait for the source to make a delta. */
export async function chooseDelta(
  { source, link, signal, hasBase }: DeltaRoute,
  digest: Digest,
  size: number = largeBytes,
): Promise<DeltaPair | null> {
  if (!source.isOffered() || size < blobBytesMin) return null;
  if (link.isMeasured && link.savedMs(size) <= 0) return null;
  const found = await source.listBases(digest, signal);
  if (found === null) return null;
  const mayProbe = !link.isMeasured && found.size >= probedBytesMin;
  if (link.savedMs(found.size) <= 0 && !mayProbe) return null;
  const held = await Promise.all(found.bases.map((base) => hasBase(base.digest)));
  const base = found.bases[held.indexOf(true)];
  return base === undefined ? null : { digest, size: found.size, base: base.digest };
}

/** Waits for the delta for as long as that can pay. Returns null if the blob should travel whole. */
export async function openDelta(route: DeltaRoute, pair: DeltaPair): Promise<RemoteDelta | null> {
  const { source, link, signal } = route;
  if (!link.isMeasured && link.savedMs(pair.size) <= 0) await link.probe(route.probe);
  const waitMs = link.savedMs(pair.size);
  const delta = waitMs > 0 ? await source.get(pair, waitMs, signal) : null;
  if (delta === null || link.savedMs(pair.size, delta.bytes) > 0) return delta;
  delta.discard();
  return null;
}

/** Turns a failure into null. If its cause lasts, the transfer of the whole blob reports it. */
export async function orWholeBlob<Value>(
  attempt: Promise<Value>,
  signal: AbortSignal,
): Promise<Value | null> {
  try {
    return await attempt;
  } catch (error) {
    if (signal.aborted || error instanceof AssertionError) throw error;
    return null;
  }
}
