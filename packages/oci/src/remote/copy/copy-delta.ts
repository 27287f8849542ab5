// Copies a blob as a delta. The source makes it and the target rebuilds the blob, so this process only
// passes the bytes on.

import { mayHaveDelta } from "@sampan/delta/choice";
import { err, IoError, ok } from "@sampan/env";
import { type Descriptor, linkProbeBytes } from "../../model/index.ts";
import { type Attempt, chooseDelta, type DeltaRoute, openDelta } from "../deltas/receiving.ts";
import type { CopySource } from "./copy-plan.ts";
import type { CopyTarget } from "./copy-target.ts";

/** Returns the size of the delta. */
export async function copyDelta(
  { source, target }: { readonly source: CopySource; readonly target: CopyTarget },
  blob: Descriptor,
  signal: AbortSignal,
): Attempt<number> {
  const { link, limiter } = target;
  const [from, to] = [source.repository.deltas, target.repository.deltas];
  if (!link || !from || !to?.isOffered() || !mayHaveDelta(blob)) return err(null);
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
  if (!pair.ok) return pair;
  const delta = await openDelta(route, pair.value);
  if (!delta.ok) return delta;
  const { bytes } = delta.value;
  const unread = [delta];
  // A request is sent again after a challenge, a transient status or a broken connection.
  const open = async function* (): AsyncGenerator<Uint8Array> {
    const next = unread.pop() ?? (await from.get(pair.value, 0, signal));
    if (!next.ok || next.value.bytes !== bytes) {
      if (next.ok) next.value.discard();
      throw new IoError("refused", `the source no longer has the delta of ${blob.digest}`);
    }
    yield* limited(next.value.stream);
  };
  try {
    const stored = await to.put(pair.value, { bytes, open }, signal);
    return stored.ok ? ok(bytes) : stored;
  } finally {
    unread.pop()?.value.discard();
  }
}
