// Decides whether a blob travels as a delta, and from which base. Copies and proxy caches share it.

import { blobBytesMin } from "@sampan/delta/choice";
import { AssertionError, err, errorMessage, ok, type Result } from "@sampan/env";
import { type Digest, linkProbeBytes } from "../../model/index.ts";
import type { DeltaLink, Timing } from "./link.ts";
import type { RemoteDelta } from "./polling.ts";
import type { DeltaPair, RemoteDeltas } from "./requests.ts";

/** The error says why the blob travels whole. It is null if nobody could have expected a delta. */
export type Attempt<Value> = Promise<Result<Value, string | null>>;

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

const fastLink = err("the link is faster than a rebuild");

/** Does not wait for the source to make a delta. */
export async function chooseDelta(
  { source, link, signal, hasBase }: DeltaRoute,
  digest: Digest,
  knownSize: number | undefined,
): Attempt<DeltaPair> {
  const assumedSize = knownSize ?? largeBytes;
  if (!source.isOffered() || assumedSize < blobBytesMin) return err(null);
  if (link.isMeasured && link.savedMs(assumedSize) <= 0) return fastLink;
  const found = await source.listBases(digest, signal);
  if (!found.ok) return found;
  const { size, bases } = found.value;
  if (size !== (knownSize ?? size)) return err(`the source states a size of ${size} bytes`);
  if (size < blobBytesMin) return err(null);
  if (bases.length === 0) return err("the source offers no earlier version of the layer");
  if (link.savedMs(size) <= 0) {
    if (link.isMeasured) return fastLink;
    if (size < probedBytesMin) return err("the link is not measured yet");
  }
  const held = await Promise.all(bases.map((base) => hasBase(base.digest)));
  const base = bases[held.indexOf(true)];
  if (base === undefined) return err("the receiver has none of the layer's earlier versions");
  return ok({ digest, size, base: base.digest });
}

/** Waits for the delta for as long as that can pay. */
export async function openDelta(route: DeltaRoute, pair: DeltaPair): Attempt<RemoteDelta> {
  const { source, link, signal } = route;
  if (!link.isMeasured && link.savedMs(pair.size) <= 0) await link.probe(route.probe);
  const waitMs = link.savedMs(pair.size);
  if (waitMs <= 0) return fastLink;
  const delta = await source.get(pair, waitMs, signal);
  if (!delta.ok || link.savedMs(pair.size, delta.value.bytes) > 0) return delta;
  delta.value.discard();
  return err(`the delta of ${delta.value.bytes} bytes would save no time`);
}

/**
 * Turns any failure into null, and passes its reason to `onWhole`. If the cause lasts, the transfer of the
 * whole blob fails too.
 */
export async function orWholeBlob<Value>(
  attempt: Attempt<Value>,
  signal: AbortSignal,
  onWhole: (reason: string) => void,
): Promise<Value | null> {
  const result = await attempt.catch((error: unknown) => {
    if (signal.aborted || error instanceof AssertionError) throw error;
    return err(errorMessage(error));
  });
  if (result.ok) return result.value;
  if (result.error !== null) onWhole(result.error);
  return null;
}
