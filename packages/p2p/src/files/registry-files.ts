// Reads the manifests and blobs of one repository as files (artifact-url.ts), without an agent.

import { assert, err, ok, type Result } from "@sampan/env";
import type { RemoteFailure, RemoteRepository } from "@sampan/oci/remote";
import type { Refusal } from "../source/source.ts";
import { type ArtifactPart, artifactInfo, parseArtifactUrl } from "./artifact-url.ts";
import { refusal } from "./file-request.ts";
import type { DescribedFile, DescribingSource, FileRequest } from "./file-source.ts";

/** The repository's client has the login, so the headers of a request are ignored. */
export function createRegistryFiles(repository: RemoteRepository): DescribingSource {
  const describe = async (
    file: FileRequest,
    signal: AbortSignal,
  ): Promise<Result<DescribedFile, Refusal>> => {
    const part = partOf(file);
    if (part.type === "blob") {
      const size = await repository.headBlob(part.digest, signal);
      return size.ok ? ok({ info: artifactInfo(part.digest, size.value) }) : refused(size.error);
    }
    const found = await repository.getManifest(part.reference, signal);
    if (!found.ok) return refused(found.error);
    const { bytes, digest, mediaType } = found.value;
    const info = artifactInfo(digest, bytes.length, mediaType);
    return ok({ info, content: { bytes, from: "source" } });
  };

  return {
    describe,
    async stat(file, signal) {
      const found = await describe(file, signal);
      return found.ok ? ok(found.value.info) : found;
    },
    async read(file, { bytes }, range, signal) {
      const part = partOf(file);
      assert(part.type === "blob" && bytes !== null, "a manifest comes with its description");
      const { start } = range;
      const end = range.end ?? bytes;
      const extent = start === 0 && end === bytes ? { size: bytes } : { range: { start, end } };
      // The caller verifies the whole file.
      const options = { ...extent, verify: false, signal };
      const blob = await repository.getBlob(part.digest, options);
      return blob.ok ? ok(blob.value.stream) : refused(blob.error);
    },
  };
}

function partOf({ url }: FileRequest): ArtifactPart {
  const part = parseArtifactUrl(url);
  assert(part !== null, "the URL comes from formatArtifactUrl");
  return part;
}

function refused({ message, retryAfterMs, status }: RemoteFailure): Result<never, Refusal> {
  return err({ ...refusal(status, message), ...(retryAfterMs !== null && { retryAfterMs }) });
}
