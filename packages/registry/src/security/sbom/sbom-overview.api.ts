// Renders the `sbom_overview` of artifacts.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type ApiSbomOverview, isoTime } from "../../base/index.ts";
import type { Generation } from "../../content/index.ts";
import { readGenerations } from "./sbom-status.ts";

/** Returns the overviews in the order of `digests`, with null for an artifact that has none. */
export async function sbomOverviews(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(ApiSbomOverview | null)[]> {
  const generations = await readGenerations(reader, repository, digests);
  return generations.map((generation) => (generation === null ? null : overviewOf(generation)));
}

function overviewOf(generation: Generation): ApiSbomOverview {
  const { reportId, status, message, startMs, endMs, documents } = generation;
  return {
    report_id: reportId,
    scan_status: status,
    ...(message === "" ? {} : { error: message }),
    start_time: isoTime(startMs),
    ...(endMs === null ? {} : { end_time: isoTime(endMs) }),
    duration: Math.max(0, Math.floor(((endMs ?? startMs) - startMs) / 1000)),
    ...(documents === null
      ? {}
      : {
          sbom_digest: documents.spdx,
          cyclonedx_digest: documents.cyclonedx,
          scanner: { name: "Sampan", vendor: "Sampan", version: documents.version },
        }),
  };
}
