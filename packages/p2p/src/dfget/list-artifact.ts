// Finds the manifest that an `oci://` URL names, and the route on which its layers can be read.

import { type Clock, errorMessage, IoError } from "@sampan/env";
import {
  type Descriptor,
  type ImageIndex,
  parseDigest,
  parseManifest,
  verifyDigest,
} from "@sampan/oci/model";
import { choosePlatform, ownPlatform } from "@sampan/oci/remote";
import { type ArtifactPart, formatArtifactUrl } from "../files/artifact-url.ts";
import type { FileRequest } from "../files/file-source.ts";
import { Waiter } from "../files/waits.ts";
import { type DownloadDeps, describe, type Route } from "./download.ts";
import { isNetworkFailure, withRetries } from "./failures.ts";

export interface ArtifactRequest extends Pick<ArtifactPart, "registry" | "repository"> {
  /** A tag or a digest. */
  readonly reference: string;
  /** The Authorization header for an agent, or an empty string. */
  readonly credential: string;
}

export interface FoundArtifact {
  /** The digest of the manifest with the layers. */
  readonly digest: string;
  readonly layers: readonly Descriptor[];
  readonly route: Route;
}

export interface ArtifactDeps extends Pick<DownloadDeps, "route" | "fallback"> {
  readonly clock: Clock;
  notice(message: string): void;
}

const indexesMax = 4;

export function artifactFile(
  artifact: ArtifactRequest,
  kind: "manifests" | "blobs",
  reference: string,
): FileRequest {
  const { credential } = artifact;
  const headers = credential === "" ? [] : [["authorization", credential] as const];
  return { url: formatArtifactUrl(artifact, kind, reference), headers, filteredQueryParams: [] };
}

/** Throws an IoError. A refusal, such as that of a blocked image, is never retried on another route. */
export async function findArtifact(
  { clock, fallback, notice, route }: ArtifactDeps,
  artifact: ArtifactRequest,
  signal: AbortSignal,
): Promise<FoundArtifact> {
  const retries = { clock, waiter: new Waiter(clock, { notice }) };
  let { reference } = artifact;
  for (let indexes = 0; indexes <= indexesMax; indexes++) {
    const file = artifactFile(artifact, "manifests", reference);
    const found = await withRetries(retries, signal, async () => {
      try {
        return await describe(route, file, signal);
      } catch (error) {
        if (signal.aborted || !isNetworkFailure(error) || fallback === null || route === fallback)
          throw error;
        notice(`${errorMessage(error)}; continuing from the source`);
        route = fallback;
        return await describe(route, file, signal);
      }
    });
    const { headers, version } = found.info;
    const bytes = found.content?.bytes ?? new Uint8Array();
    const named = parseDigest(reference);
    if (named.ok && !verifyDigest(named.value, bytes)) {
      throw new IoError("digest", `digest mismatch: the manifest is not ${reference}`);
    }
    const manifest = parseManifest(bytes, headers["content-type"] ?? null);
    if (!manifest.ok) throw new IoError("protocol", `invalid manifest: ${manifest.error.message}`);
    if (manifest.value.type === "image") {
      return { digest: version ?? reference, layers: manifest.value.layers, route };
    }
    reference = chooseChild(manifest.value).digest;
  }
  throw new IoError("too-large", `more than ${indexesMax} levels of indexes`);
}

function chooseChild(index: ImageIndex): Descriptor {
  const [first, second] = index.children;
  const child = second === undefined ? first : choosePlatform(index, ownPlatform());
  if (child) return child;
  const remedy = first ? `; name one by its digest, such as @${first.digest}` : "";
  throw new IoError("refused", `it is an index without a manifest for this platform${remedy}`);
}
