// Encodes the note: the state of an unfinished upload, stored as an object next to the blob's key.
// It lists the uploaded parts and holds the tail, the remaining bytes that are too few for a part.
// The note records exactly what was acknowledged; parts uploaded after it are written again.
//
//   {"format":1,"uploadId":"…","parts":[{"bytes":5242880,"etag":"\"…\""}],"tail":3,"revision":"…"}\n
//   the three bytes of the tail

import { IoError } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";

export interface StoredPart {
  readonly bytes: number;
  /** The ETag exactly as S3 returned it, including the quotes, which S3 expects back. */
  readonly etag: string;
}

export interface UploadNote {
  /** The id of the multipart upload, or null if there is none and all bytes are in the tail. */
  readonly uploadId: string | null;
  readonly parts: readonly StoredPart[];
  readonly tail: Uint8Array;
  /** Random, and new with every write of the note. Older notes have none. */
  readonly revision?: string;
}

const formatVersion = 1;
const newline = 10;

export function noteBytes({ parts, tail }: UploadNote): number {
  return parts.reduce((sum, part) => sum + part.bytes, tail.byteLength);
}

export function encodeNote({ uploadId, parts, tail, revision }: UploadNote): Buffer {
  const head = { format: formatVersion, uploadId, parts, tail: tail.byteLength, revision };
  return Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), tail]);
}

/** Throws `IoError` `corrupt`. */
export function parseNote(bytes: Buffer): UploadNote {
  const end = bytes.indexOf(newline);
  const head = end === -1 ? null : tryParseJsonObject(bytes.toString("utf8", 0, end));
  if (head === null) throw damaged("its first line is not a JSON object");
  const { format, uploadId, parts, tail, revision } = head;
  if (typeof format !== "number" || format < 1 || format > formatVersion) {
    throw damaged(`its format ${String(format)} is unknown`);
  }
  if (uploadId !== null && typeof uploadId !== "string") throw damaged("it has no valid upload ID");
  if (!Array.isArray(parts) || !parts.every(isPart)) throw damaged("its part list is invalid");
  if (uploadId === null && parts.length > 0) throw damaged("it lists parts but no upload ID");
  if (tail !== bytes.byteLength - end - 1) throw damaged("its buffered data has the wrong length");
  const note = { uploadId, parts, tail: bytes.subarray(end + 1) };
  return typeof revision === "string" ? { ...note, revision } : note;
}

function isPart(value: unknown): value is StoredPart {
  if (typeof value !== "object" || value === null) return false;
  if (!("bytes" in value) || !("etag" in value)) return false;
  const { bytes, etag } = value;
  return Number.isSafeInteger(bytes) && Number(bytes) > 0 && typeof etag === "string";
}

function damaged(why: string): IoError {
  return new IoError("corrupt", `the upload state in S3 is damaged: ${why}`);
}
