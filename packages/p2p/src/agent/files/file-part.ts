// One reader's range of a file or segment in the cache, and where its bytes came from.

import type { Env } from "@sampan/env";
import { type ByteRange, pieceIndexAt, pieceRange } from "@sampan/oci/model";
import type { ByteCounts } from "../../files/agent-events.ts";
import { isFileCaller } from "../../files/file-caller.ts";
import type { HeldBlob } from "../../pieces/piece-store.ts";
import { isFileId } from "../../wire/file-id.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Permission } from "../access/permissions.ts";
import type { Download } from "../downloads/download.ts";
import type { Downloads } from "../downloads/downloads.ts";
import { verifyCached } from "../ranges/range-reads.ts";

export type { ByteCounts };

export interface Part {
  readonly download: Download;
  /** Offsets in the download. */
  readonly range: ByteRange;
  /** Waits for the byte at `start`, and returns the end of the stored pieces from there. */
  ready(start: number, signal: AbortSignal): Promise<number>;
  /** With `into`, each chunk overwrites the one before it. */
  chunks(signal: AbortSignal, into?: Uint8Array): AsyncIterable<Uint8Array>;
  /** Covers the bytes that `ready` and `chunks` have returned. */
  counts(): ByteCounts;
  close(): void;
}

/** A whole file or blob in the cache, which stays there until `close`. */
export interface HeldFile extends Pick<Part, "ready" | "counts" | "close"> {
  readonly held: HeldBlob;
  /** Resolves with false if the content is wrong, or the download has ended. */
  readonly complete: Promise<boolean>;
  /** Returns false while the caller may not have the stored file. */
  isReadable(): boolean;
  /** Has a corrupt piece downloaded again. */
  repair(): void;
}

export interface PartDeps {
  readonly downloads: Pick<Downloads, "open" | "close">;
  readonly hasSupernode: () => boolean;
}

export interface PartRequest extends Omit<Permission, "content"> {
  readonly wanted: BlobRequest;
  readonly range: ByteRange;
}

const chunkBytes = 256 * 1024;
/** If no data arrives for this long, the swarm has failed. A supernode's source may be slow. */
const stallMs = 5_000;
const supernodeStallMs = 20_000;

/** Throws the errors of `Downloads.open`. */
export async function openPart(
  { clock }: Env,
  { downloads, hasSupernode }: PartDeps,
  { wanted, range, ...granted }: PartRequest,
): Promise<Part> {
  const { bytes } = granted;
  // If the origin supports no ranges, the supernode can read the file only in order.
  const inOrder = isFileCaller(wanted) && !wanted.info.ranges;
  const permission = { ...granted, content: null };
  const download = await downloads.open(wanted, permission, inOrder ? undefined : { range });
  const { membership } = download;
  const { have } = membership.held;
  const before = { ...membership.traffic };
  const cached: ByteRange[] = [];
  const last = pieceIndexAt(bytes, range.end - 1);
  for (let piece = pieceIndexAt(bytes, range.start); piece <= last; piece++) {
    if (have.has(piece)) cached.push(pieceRange(bytes, piece));
  }
  const returned = { start: range.end, end: range.start };

  const read = async (start: number, into: Uint8Array, signal: AbortSignal) => {
    signal.throwIfAborted();
    const given = { into, stallMs: hasSupernode() ? supernodeStallMs : stallMs };
    const chunk = await download.read({ start, end: range.end }, given, signal);
    returned.start = Math.min(returned.start, start);
    returned.end = start + chunk.length;
    return chunk;
  };

  return {
    download,
    range,
    async ready(start, signal) {
      const piece = pieceIndexAt(bytes, start);
      if (!have.has(piece)) await read(start, new Uint8Array(1), signal);
      returned.start = Math.min(returned.start, start);
      returned.end = Math.min(pieceRange(bytes, have.firstMissing(piece) - 1).end, range.end);
      return returned.end;
    },
    async *chunks(signal, into) {
      if (membership.isOnDemand)
        await verifyCached(clock, membership, { range, timeoutMs: supernodeStallMs }, signal);
      for (let { start } = range; start < range.end; start = returned.end) {
        yield read(
          start,
          into ?? Buffer.allocUnsafe(Math.min(chunkBytes, range.end - start)),
          signal,
        );
      }
    },
    counts() {
      const overlap = ({ start, end }: ByteRange): number =>
        Math.max(Math.min(end, returned.end) - Math.max(start, returned.start), 0);
      const fromPeers = membership.traffic.peer - before.peer;
      const fromSource = membership.traffic.source - before.source;
      const received = fromPeers + fromSource + membership.traffic.supernode - before.supernode;
      const total = overlap(range);
      // The traffic of a whole read is exact, also after repairs. A range gets its share of it.
      const stored = total === bytes ? 0 : cached.reduce((sum, piece) => sum + overlap(piece), 0);
      const fetched = Math.min(total - stored, received);
      const shareOf = (part: number): number => part && Math.round(fetched * (part / received));
      const peer = shareOf(fromPeers);
      const source = shareOf(fromPeers + fromSource) - peer;
      return { cache: total - fetched, peer, supernode: fetched - peer - source, source };
    },
    close: () => downloads.close(download),
  };
}

/** `part` covers the whole download. */
export function heldFileOf({ download, ...part }: Part, caller: BlobRequest): HeldFile {
  const { complete, held } = download.membership;
  return {
    ...part,
    held,
    complete,
    // An open file cannot be taken back, and another registry's pieces may yet fill an unverified blob.
    isReadable: () =>
      isFileId(held.digest) || (held.proved && download.mayServe(caller, true).type === "yes"),
    // The repair needs a ticket.
    repair: () => download.dispatch({ type: "ticket-needed" }),
  };
}
