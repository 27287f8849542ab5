// A recycle bin is purged only for an upload that will then fit, which a stream cannot say in advance.
// So a stream that fills the disk is read to its end, to learn how much room its retry needs.

import { errorCode } from "@sampan/env";
import type { BlobStore, BlobUpload } from "../../../base/index.ts";
import type { RequestBody, TakeChunk } from "../request.ts";

/** Runs `receive`, which must append all of `body` to the empty `file`. A refusal is still thrown. */
export async function withRoomForRetry(
  blobs: BlobStore,
  { body, file }: { readonly body: RequestBody; readonly file: Pick<BlobUpload, "bytes"> },
  receive: (body: RequestBody) => Promise<number>,
): Promise<number> {
  let sentBytes = 0;
  let hasEnded = false;
  let refusal: { readonly error: unknown; readonly diskBytes: number } | null = null;

  async function noteRefusal(error: unknown): Promise<void> {
    const space = errorCode(error) === "disk-full" ? await blobs.space() : null;
    if (space === null) throw error;
    refusal = { error, diskBytes: space.totalBytes };
  }

  async function drain(take: TakeChunk): Promise<void> {
    await body.drain((chunk) => {
      sentBytes += chunk.byteLength;
      if (refusal !== null) {
        if (sentBytes > refusal.diskBytes) throw refusal.error;
        return null;
      }
      try {
        return take(chunk)?.catch(noteRefusal) ?? null;
      } catch (error) {
        if (errorCode(error) !== "disk-full") throw error;
        return noteRefusal(error);
      }
    });
    hasEnded = true;
    if (refusal !== null) throw refusal.error;
  }

  try {
    return await receive({ bytes: body.bytes, drain });
  } catch (error) {
    // The stored part is freed when the upload is discarded.
    if (hasEnded && errorCode(error) === "disk-full") await blobs.makeRoom?.(sentBytes, file.bytes);
    throw error;
  }
}
