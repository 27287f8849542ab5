// Copies a blob as a delta. The source makes it and the target rebuilds the blob, so this process only
// passes the bytes on.

import { mayHaveDelta } from "@sampan/delta/choice";
import { IoError } from "@sampan/env";
import { type Descriptor, linkProbeBytes } from "../../model/index.ts";
import { chooseDelta, type DeltaRoute, openDelta } from "../deltas/receiving.ts";
import type { RemoteDelta } from "../deltas/requests.ts";
import type { CopySource } from "./copy-plan.ts";
import type { CopyTarget } from "./copy-target.ts";

/** Returns the size of the delta, or null if the blob must travel whole. */
export async function copyDelta(
  { source, target }: { readonly source: CopySource; readonly target: CopyTarget },
  blob: Descriptor,
  signal: AbortSignal,
): Promise<number | null> {
  const { link, limiter } = target;
  const [from, to] = [source.repository.deltas, target.repository.deltas];
  if (!link || !from || !to?.isOffered() || !mayHaveDelta(blob)) return null;
  const limited = (stream: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> =>
    limiter?.throttle(stream, signal) ?? stream;

  async function* readStart(): AsyncGenerator<Uint8Array> {
    const range = { start: 0, end: linkProbeBytes };
    const part = await source.repository.getBlob(blob.digest, { range, signal, faultsMax: 0 });
    if (!part.ok) throw new IoError("refused", part.error.message);
    yield* limited(part.value.stream);
  }

  const route: DeltaRoute = {
    source: from,
    link,
    signal,
    hasBase: async (digest) => (await target.repository.headBlob(digest, signal)).ok,
    probe: (timing) =>
      to.probe(
        blob.digest,
        { bytes: linkProbeBytes, open: () => timing.count(readStart()) },
        signal,
      ),
  };
  const pair = await chooseDelta(route, blob.digest, blob.size);
  const delta = pair?.size === blob.size ? await openDelta(route, pair) : null;
  if (pair === null || delta === null) return null;
  const unread: RemoteDelta[] = [delta];
  // A request is sent again after a challenge or a 429.
  const open = async function* (): AsyncGenerator<Uint8Array> {
    const next = unread.pop() ?? (await from.get(pair, 0, signal));
    if (next?.bytes !== delta.bytes) {
      next?.discard();
      throw new IoError("refused", `the source no longer has the delta of ${blob.digest}`);
    }
    yield* limited(next.stream);
  };
  try {
    return (await to.put(pair, { bytes: delta.bytes, open }, signal)) ? delta.bytes : null;
  } finally {
    unread.pop()?.discard();
  }
}
