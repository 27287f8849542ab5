// Reads ranges from a registry without a supernode. No digest will verify them, so they are checked
// against the piece hashes that Sampan's registry serves. Another registry's are passed on as they are.

import { createHash } from "node:crypto";
import { type Clock, IoError, ok, type Result } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { type ByteRange, pieceIndexAt, pieceRange } from "@sampan/oci/model";
import { hashBytes } from "../exchange/signed-hashes.ts";
import { canonicalName } from "../source/registry-location.ts";
import type { Refusal, Source } from "../source/source.ts";
import type { BlobRequest } from "../wire/messages.ts";
import { callerKey } from "./permissions.ts";

interface PieceList {
  readonly bytes: number;
  readonly hashes: Uint8Array;
}

type Lookup = Result<PieceList | "none", Refusal>;

/** The least recently used lists are dropped first. */
const listBytesMax = 8 * 1024 * 1024;
const listsMax = 4_096;
/** A registry is asked again after this time, since it may have computed or repaired the hashes. */
const rememberMs = 300_000;

export function withPieceChecks(
  clock: Clock,
  source: Pick<Source, "find" | "pieceHashes" | "read">,
): Pick<Source, "read"> {
  const lists = new BoundedCache<string, PieceList | "none">({
    clock,
    ttlMs: rememberMs,
    max: listBytesMax,
    sizeOf: (list) => Math.max(list === "none" ? 0 : list.hashes.length, listBytesMax / listsMax),
  });
  const flights = new SingleFlight<string, Lookup>();

  const listOf = async (wanted: BlobRequest, signal: AbortSignal): Promise<Lookup> => {
    const key = `${canonicalName(wanted)} ${wanted.digest}`;
    const load = async (until: AbortSignal): Promise<Lookup> => {
      const found = await source.find(wanted, until);
      if (!found.ok) return found;
      const { bytes, hasPieceHashes } = found.value;
      const hashes =
        hasPieceHashes && (await source.pieceHashes?.(wanted, { bytes, onlyStored: true }, until));
      const list = hashes instanceof Uint8Array ? { bytes, hashes } : "none";
      lists.set(key, list);
      return ok(list);
    };
    const known = lists.get(key);
    return known === undefined
      ? await flights.runUnlessAborted(callerKey(wanted), signal, load)
      : ok(known);
  };

  return {
    async read(wanted, range, signal) {
      const found = await listOf(wanted, signal);
      if (!found.ok) return found;
      const list = found.value;
      if (list === "none") return await source.read(wanted, range, signal);
      if (range.end > list.bytes) {
        throw new IoError(
          "corrupt",
          `size mismatch: ${wanted.digest} has ${list.bytes} bytes upstream`,
        );
      }
      const { start } = pieceAt(list, range.start);
      const read = await source.read(
        wanted,
        { start, end: pieceAt(list, range.end - 1).end },
        signal,
      );
      return read.ok ? ok(checked(read.value, { list, range, wanted })) : read;
    },
  };
}

function pieceAt({ bytes }: PieceList, position: number): ByteRange & { readonly index: number } {
  const index = pieceIndexAt(bytes, position);
  return { index, ...pieceRange(bytes, index) };
}

/** Yields `range` from a stream of the pieces that contain it. */
async function* checked(
  chunks: AsyncIterable<Uint8Array>,
  {
    list,
    range,
    wanted,
  }: { readonly list: PieceList; readonly range: ByteRange; readonly wanted: BlobRequest },
): AsyncGenerator<Uint8Array> {
  let piece = pieceAt(list, range.start);
  let content = Buffer.allocUnsafe(piece.end - piece.start);
  let filled = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; ) {
      const part = chunk.subarray(at, at + content.length - filled);
      content.set(part, filled);
      at += part.length;
      filled += part.length;
      if (filled < content.length) break;
      const expected = list.hashes.subarray(piece.index * hashBytes, (piece.index + 1) * hashBytes);
      if (!createHash("sha256").update(content).digest().equals(expected)) {
        const what = `piece ${piece.index} of ${wanted.digest}`;
        throw new IoError(
          "spoilt",
          `${what} does not match the hash that ${wanted.registry} has for it`,
        );
      }
      yield content.subarray(Math.max(range.start - piece.start, 0), range.end - piece.start);
      if (piece.end >= range.end) return;
      piece = pieceAt(list, piece.end);
      content = Buffer.allocUnsafe(piece.end - piece.start);
      filled = 0;
    }
  }
  throw new IoError(
    "interrupted",
    `the upstream response ended in the middle of piece ${piece.index}`,
  );
}
