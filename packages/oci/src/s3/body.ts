// The body of a write to S3. It need not be in memory, so it is read once for its checksums and again
// for each attempt.

import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { crc32 } from "node:zlib";
import type { ChunkedBody, ObjectBody } from "../objects/objects.ts";
import { chunked } from "../objects/requests.ts";

/** Carries a body through the SDK, which would not retry a stream. client.ts opens it for each attempt. */
export class BodyPlaceholder {
  readonly source: ChunkedBody;
  /** The value of `x-amz-content-sha256`. */
  readonly payloadHash: string;

  constructor(source: ChunkedBody, payloadHash: string) {
    this.source = source;
    this.payloadHash = payloadHash;
  }
}

export interface BodyFields {
  readonly Body: Readable;
  readonly ContentLength: number;
  readonly ChecksumAlgorithm?: "CRC32";
  readonly ChecksumCRC32?: string;
  readonly ContentMD5?: string;
}

export async function bodyFields(
  body: ObjectBody,
  { hasCrc, isSigned }: { readonly hasCrc: boolean; readonly isSigned: boolean },
): Promise<BodyFields> {
  const { byteLength } = body;
  const source = chunked(body);
  const sha256 = isSigned ? createHash("sha256") : null;
  const md5 = hasCrc ? null : createHash("md5");
  let crc = 0;
  for await (const chunk of source.chunks()) {
    sha256?.update(chunk);
    md5?.update(chunk);
    if (hasCrc) crc = crc32(chunk, crc);
  }
  const payloadHash = sha256?.digest("hex") ?? "UNSIGNED-PAYLOAD";
  // The SDK passes on a body of any type.
  const Body = new BodyPlaceholder(source, payloadHash) as unknown as Readable;
  const fields = { Body, ContentLength: byteLength };
  if (md5 !== null) return { ...fields, ContentMD5: md5.digest("base64") };
  const checksum = Buffer.alloc(4);
  checksum.writeUInt32BE(crc);
  return { ...fields, ChecksumAlgorithm: "CRC32", ChecksumCRC32: checksum.toString("base64") };
}

/** Runs one attempt with a fresh stream. The SDK ignores a stream's error, so this rejects with it. */
export function sendBody<T>(body: ChunkedBody, send: (stream: Readable) => Promise<T>): Promise<T> {
  const stream = Readable.from(body.chunks(), { highWaterMark: 1 });
  return new Promise((resolve, reject) => {
    stream.on("error", reject);
    send(stream).then(resolve, reject);
  });
}
