// Offers a repository of another registry as the source of a repair.

import { IoError } from "@sampan/env";
import type { RemoteRepository } from "@sampan/oci/remote";
import type { RepairCandidate, WantedContent } from "../../content/index.ts";

export function remoteCandidate(
  origin: string,
  connect: () => Promise<RemoteRepository> | RemoteRepository,
  { kind, digest }: WantedContent,
  signal: AbortSignal,
): RepairCandidate {
  return {
    origin,
    async open() {
      const repository = await connect();
      const found =
        kind === "blob"
          ? await repository.getBlob(digest, { verify: false, signal })
          : await repository.getManifest({ type: "digest", digest }, signal);
      if (found.ok) return "stream" in found.value ? found.value.stream : [found.value.bytes];
      if (found.error.code === "not-found") return null;
      throw new IoError("refused", found.error.message);
    },
  };
}
