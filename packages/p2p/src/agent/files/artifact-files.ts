// Serves a registry's manifests and blobs as files (files/artifact-url.ts). They take the path of a pull,
// with its permissions, blocks and proofs of possession, and share its cache.

import { type Env, err, IoError, ok, type Result } from "@sampan/env";
import { formatReference, manifestMediaTypes } from "@sampan/oci/model";
import { artifactInfo, parseArtifactUrl } from "../../files/artifact-url.ts";
import { refusal } from "../../files/file-request.ts";
import type { DescribedFile, FileRequest } from "../../files/file-source.ts";
import { waitOf } from "../../files/waits.ts";
import type { Refusal } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Access } from "../access/access.ts";
import type { Permission } from "../access/permissions.ts";
import { type BodyDeps, readBody } from "../mirror/body.ts";
import type { Manifests } from "../mirror/manifests.ts";
import { heldFileOf, openPart } from "./file-part.ts";
import { countSource, type SwarmFiles } from "./files.ts";

export interface ArtifactFilesDeps extends Omit<BodyDeps, "source"> {
  readonly access: Pick<Access, "find">;
  readonly manifests: Manifests;
  /** Null disables back-to-source. */
  readonly source: BodyDeps["source"] | null;
}

interface AllowedBlob {
  readonly wanted: BlobRequest;
  readonly permission: Permission;
}

const invalidUrl = err(refusal(400, "invalid URL: expected a manifest or a blob of a repository"));
const notInSwarm = err(refusal(503, "no supernode can supply the blob"));

export function createArtifactFiles(env: Env, deps: ArtifactFilesDeps): SwarmFiles {
  const { access, manifests, source } = deps;

  const findBlob = async (
    file: FileRequest,
    signal: AbortSignal,
  ): Promise<Result<AllowedBlob, Refusal>> => {
    const part = parseArtifactUrl(file.url);
    if (part?.type !== "blob") return invalidUrl;
    const { digest, registry, repository } = part;
    const wanted = { registry, repository, digest, credential: credentialOf(file) };
    const found = await access.find(wanted, signal);
    if (!found.ok) return unlessUnreachable(found);
    const { content, isInSegments, ticket } = found.value;
    if (source === null && ticket === null && content === null && !isInSegments) return notInSwarm;
    return ok({ wanted, permission: found.value });
  };

  const describe = async (
    file: FileRequest,
    signal: AbortSignal,
  ): Promise<Result<DescribedFile, Refusal>> => {
    const part = parseArtifactUrl(file.url);
    if (part?.type !== "manifest") {
      const found = await findBlob(file, signal);
      if (!found.ok) return found;
      const { permission, wanted } = found.value;
      return ok(described(artifactInfo(wanted.digest, permission.bytes), permission.content));
    }
    const { registry, repository } = part;
    const caller = { registry, repository, credential: credentialOf(file) };
    const reference = formatReference(part.reference);
    const accept = manifestMediaTypes.join(", ");
    const found = await manifests.find({ ...caller, reference, accept, head: false }, signal);
    if (!found.ok) return unlessUnreachable(found);
    const { bytes, content, digest, mediaType } = found.value;
    return ok(described(artifactInfo(digest, bytes, mediaType), content));
  };

  return {
    describe,
    async stat(file, signal) {
      const found = await describe(file, signal);
      return found.ok ? ok(found.value.info) : found;
    },
    async hold(file, info, signal) {
      const found = await findBlob(file, signal);
      if (!found.ok) return null;
      const { permission, wanted } = found.value;
      if (permission.content !== null || permission.bytes !== info.bytes) return null;
      const range = { start: 0, end: permission.bytes };
      try {
        return heldFileOf(await openPart(env, deps, { wanted, ...permission, range }), wanted);
      } catch (error) {
        if (error instanceof IoError) return null;
        throw error;
      }
    },
    // biome-ignore lint/complexity/useMaxParams: it extends the signature of FileSource.read.
    async read(file, _info, { start, end }, signal, counts) {
      const found = await findBlob(file, signal);
      if (!found.ok) return found;
      const { bytes } = found.value.permission;
      const range = { start: Math.min(start, bytes), end: Math.min(end ?? bytes, bytes) };
      const direct: BodyDeps["source"] = {
        async read(...request) {
          const read = (await source?.read(...request)) ?? notInSwarm;
          return read.ok && counts !== undefined ? ok(countSource(read.value, counts)) : read;
        },
      };
      // The client checks the digest, like a runtime that resumes a pull.
      const request = { ...found.value, range, isOpenEnded: true, writer: null };
      return ok(readBody(env, { ...deps, source: direct }, request, signal));
    },
  };
}

function described(info: DescribedFile["info"], bytes: Uint8Array | null): DescribedFile {
  return bytes === null ? { info } : { info, content: { bytes, from: "supernode" } };
}

function credentialOf({ headers }: FileRequest): string {
  return headers.find(([name]) => name === "authorization")?.[1] ?? "";
}

/** After a server error, `dfget` goes to the registry itself, as a container runtime does. */
function unlessUnreachable<Refused extends { readonly error: Refusal }>(refused: Refused): Refused {
  const { error } = refused;
  if (error.status < 500 || waitOf(error) !== null) return refused;
  throw new IoError("unreachable", error.message);
}
