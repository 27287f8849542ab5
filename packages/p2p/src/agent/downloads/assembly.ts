// Caches a layer that the supernode passes on only in segments. They are copied into an ordinary
// download, as if they came from the registry, so its digest check and its rules of access apply.
// The node then seeds the segments from that copy.

import { type Env, errorMessage } from "@sampan/env";
import { pieceRange } from "@sampan/oci/model";
import { hashPieces } from "../../hashing/hasher.ts";
import { cutIntoPieces } from "../../source/piece-cutter.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Download } from "./download.ts";
import type { Downloads } from "./downloads.ts";
import type { Segments } from "./segments.ts";

export interface AssemblyDeps {
  readonly downloads: Pick<Downloads, "storeIn">;
  readonly segments: Pick<Segments, "parts" | "reportMismatch">;
}

/** Copies segments until the signal aborts. What it leaves missing comes from the registry. */
export async function assemble(
  { log }: Env,
  deps: AssemblyDeps,
  layer: Download,
  signal: AbortSignal,
): Promise<void> {
  const { membership, wanted } = layer;
  const { have, digest } = membership.held;
  let hasFailed = false;
  if (wanted !== null && !have.isFull) {
    layer.dispatch({ type: "source-read", registry: wanted.registry });
    void membership.complete.then((isWhole) => {
      if (!isWhole && have.isFull) deps.segments.reportMismatch(wanted);
    });
    await copySegments(deps, layer, wanted, signal).catch((error: unknown) => {
      if (signal.aborted) return;
      hasFailed = true;
      const fields = { digest, reason: errorMessage(error) };
      log.warn(
        "cannot get a segment; reading the rest of the blob from the upstream registry",
        fields,
      );
    });
  }
  if (!signal.aborted) layer.dispatch({ type: "segments-ended", hasFailed });
}

async function copySegments(
  { downloads, segments }: AssemblyDeps,
  layer: Download,
  wanted: BlobRequest,
  signal: AbortSignal,
): Promise<void> {
  const { membership } = layer;
  const { bytes, have } = membership.held;
  const first = have.firstMissing();
  const range = { start: pieceRange(bytes, first).start, end: bytes };
  /** The segments that were read from their start, and that the layer does not have in full yet. */
  const pending = new Map<Download, number>();

  async function* chunks(): AsyncGenerator<Uint8Array> {
    let offset = range.start;
    for await (const part of segments.parts(wanted, { bytes, range }, signal)) {
      if (part.range.start === 0) pending.set(part.download, offset);
      yield* part.chunks(signal);
      offset += part.range.end - part.range.start;
    }
  }

  // A piece from elsewhere may be another registry's, which the segment's clients must not get.
  let foreignEnd = 0;
  await cutIntoPieces(
    chunks(),
    { bytes, first, count: have.length - first },
    async (piece, content) => {
      // Hashing comes first, so that no piece arrives between the test below and the write.
      const hash = await hashPieces(membership.held, content);
      signal.throwIfAborted();
      const { end } = pieceRange(bytes, piece);
      if (have.has(piece)) foreignEnd = end;
      await membership.fromSource(piece, content, true, hash);
      for (const [segment, offset] of pending) {
        if (offset + segment.bytes > end) continue;
        pending.delete(segment);
        if (offset < foreignEnd) continue;
        void segment.membership.complete.then(() => downloads.storeIn(layer, segment, offset));
      }
    },
  );
}
