// Keeps a registry that may be a copy from replacing or deleting anything at a replica.

import { err } from "@sampan/env";
import { formatReference, verifyDigest } from "@sampan/oci/model";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import { type HoldReason, waitingText } from "../../../base/index.ts";

export function heldFailure(what: string, hold: HoldReason): RemoteFailure {
  const message = `${what} is ${waitingText(hold)}`;
  return { code: "refused", status: 400, errors: [], message, retryAfterMs: null };
}

/** It also guards the tags of accessories and eStargz copies, which a transfer writes beside its own. */
export function onlyAdding(target: RemoteRepository, hold: HoldReason): RemoteRepository {
  return {
    ...target,
    async putManifest(reference, content, signal, options) {
      if (reference.type === "tag") {
        const found = await target.headManifest(reference, signal);
        if (!found.ok && found.error.code !== "not-found") return found;
        const digest = found.ok ? found.value.digest : null;
        if (found.ok && (digest === null || !verifyDigest(digest, content.bytes))) {
          return err(heldFailure(`replacing the tag ${reference.tag}`, hold));
        }
      }
      return await target.putManifest(reference, content, signal, options);
    },
    deleteManifest: async (reference) =>
      err(heldFailure(`deleting ${formatReference(reference)}`, hold)),
  };
}
