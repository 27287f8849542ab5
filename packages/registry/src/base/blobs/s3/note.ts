// Encodes the note: the state of an unfinished upload, stored as an object next to the blob's key.
// It lists the uploaded parts and holds the tail, the remaining bytes that are too few for a part.
// The note records exactly what was acknowledged; parts uploaded after it are written again.
//
//   {"format":1,"uploadId":"…","parts":[{"bytes":5242880,"etag":"\"…\""}],"tail":3,"revision":"…"}\n
//   the three bytes of the tail

import { IoError } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import type { ChunkedBody } from "@sampan/oci/objects";

export interface StoredPart {
  readonly bytes: number;
  /** The ETag exactly as S3 returned it, including the quotes, which S3 expects back. */
  readonly etag: string;
}

export interface UploadNote {
  /** The id of the multipart upload, or null if there is none and all bytes are in the tail. */
  readonly uploadId: string | null;
  readonly parts: readonly StoredPart[];
  readonly tailBytes: number;
  /** Random, and new with every write of the note. Older notes have none. */
  readonly revision?: string;
}

const formatVersion = 1;
const newline = 10;
/** 10,000 parts take less than a quarter of this. */
const lineBytesMax = 4 * 1024 * 1024;

export function noteBytes({ parts, tailBytes }: UploadNote): number {
  return parts.reduce((sum, part) => sum + part.bytes, tailBytes);
}

export function encodeNote(note: Omit<UploadNote, "tailBytes">, tail: ChunkedBody): ChunkedBody {
  const { uploadId, parts, revision } = note;
  const head = { format: formatVersion, uploadId, parts, tail: tail.byteLength, revision };
  const line = Buffer.from(`${JSON.stringify(head)}\n`);
  return {
    byteLength: line.byteLength + tail.byteLength,
    async *chunks() {
      yield line;
      yield* tail.chunks();
    },
  };
}

export type TakeTail = (chunk: Uint8Array, note: UploadNote) => Promise<unknown>;

/** Passes the tail on as it arrives, because it can be as large as a part. Throws `IoError` `corrupt`. */
export async function parseNote(
  chunks: ReturnType<ChunkedBody["chunks"]>,
  takeTail?: TakeTail,
): Promise<UploadNote> {
  let line = Buffer.alloc(0);
  let note: UploadNote | null = null;
  let tailBytes = 0;
  for await (let chunk of chunks) {
    if (note === null) {
      const end = chunk.indexOf(newline);
      line = Buffer.concat([line, end === -1 ? chunk : chunk.subarray(0, end)]);
      if (line.byteLength > lineBytesMax) break;
      if (end === -1) continue;
      note = parseLine(line.toString());
      chunk = chunk.subarray(end + 1);
    }
    tailBytes += chunk.byteLength;
    await takeTail?.(chunk, note);
  }
  if (note === null) throw damaged("its first line does not end");
  if (tailBytes !== note.tailBytes) throw damaged("its buffered data has the wrong length");
  return note;
}

function parseLine(line: string): UploadNote {
  const head = tryParseJsonObject(line);
  if (head === null) throw damaged("its first line is not a JSON object");
  const { format, uploadId, parts, tail, revision } = head;
  if (typeof format !== "number" || format < 1 || format > formatVersion) {
    throw damaged(`its format ${String(format)} is unknown`);
  }
  if (uploadId !== null && typeof uploadId !== "string") throw damaged("it has no valid upload ID");
  if (!Array.isArray(parts) || !parts.every(isPart)) throw damaged("its part list is invalid");
  if (uploadId === null && parts.length > 0) throw damaged("it lists parts but no upload ID");
  if (!Number.isSafeInteger(tail)) throw damaged("its buffered data has no length");
  const note = { uploadId, parts, tailBytes: Number(tail) };
  return typeof revision === "string" ? { ...note, revision } : note;
}

function isPart(value: unknown): value is StoredPart {
  if (typeof value !== "object" || value === null) return false;
  if (!("bytes" in value) || !("etag" in value)) return false;
  const { bytes, etag } = value;
  return Number.isSafeInteger(bytes) && Number(bytes) > 0 && typeof etag === "string";
}

function damaged(why: string): IoError {
  return new IoError("corrupt", `the upload state in the bucket is damaged: ${why}`);
}
