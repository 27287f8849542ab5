// Gives up on a blob that cannot be copied. Each attempt takes seconds of retries, and thousands of
// images may share the blob.

import { errorCode, errorMessage, IoError } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import { isDigestMismatch, type RemoteRepository } from "@sampan/oci/remote";

const attemptsMax = 2;
/** Further blobs are tried for every artifact. */
const blobsMax = 10_000;
/** If its storage has lost a blob whose size it has cached, Harbor sends 200 and then disconnects. */
const damageCodes = ["corrupt", "interrupted", "server-error"];

export class DamagedBlobs {
  readonly #failures = new Map<Digest, { readonly count: number; readonly message: string }>();

  guard(target: RemoteRepository): RemoteRepository {
    const pushBlob: RemoteRepository["pushBlob"] = async (digest, source, options) => {
      const { count, message } = this.#failures.get(digest) ?? { count: 0, message: "" };
      if (count >= attemptsMax) throw new IoError("corrupt", message);
      try {
        const pushed = await target.pushBlob(digest, source, options);
        if (pushed.ok || !isDigestMismatch(pushed.error)) return pushed;
        throw new IoError("corrupt", `digest mismatch: the content is not ${digest}`);
      } catch (error) {
        const code = errorCode(error) ?? "";
        if (options?.signal?.aborted || !damageCodes.includes(code)) throw error;
        const cause = `${errorMessage(error)}; if this recurs, check the blob in Harbor's storage`;
        if (this.#failures.size < blobsMax)
          this.#failures.set(digest, { count: count + 1, message: cause });
        throw new IoError(code, cause);
      }
    };
    return { ...target, pushBlob };
  }
}
