// Returns SBOM documents, by the image that they describe or by their own accessory.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { failed, read, route } from "../../access/index.ts";
import { type SbomFormat, sbomFormats } from "../../base/index.ts";
import {
  type ArtifactContent,
  artifactAt,
  artifactParams,
  artifactPath,
  findListedManifest,
  listReferrers,
  type ManifestOf,
  sbomAddition,
  sbomRecords,
  sbomTypes,
} from "../../content/index.ts";

const sbomQuery = {
  type: "object",
  required: ["format"],
  properties: { format: { type: "string", enum: sbomFormats, default: "spdx" } },
} as const;

export const sbomRoutes = [
  route({
    operation: "sampanGetSbom",
    method: "GET",
    path: `${artifactPath}/sbom`,
    // As for the addition, which returns the same document.
    access: { project: "artifact-addition:read" },
    schema: { params: artifactParams, query: sbomQuery, reply: { type: "object" } },
    handle(context, request, content: ArtifactContent) {
      const { format } = request.query;
      return read(context, async (reader) => {
        const source = await artifactAt(reader, request);
        if (!source.ok) return source.error;
        const { repository, digest, artifactType } = source.value;
        const found = await findAccessory(reader, source.value, format);
        const accessory =
          found === null
            ? null
            : await findListedManifest(reader, repository, { type: "digest", digest: found });
        if (accessory !== null) return sbomAddition(reader, content, accessory, request);
        const remedy =
          artifactType === null
            ? "it is an index, so ask for one of its images by digest"
            : "generate one first, with sampan sbom generate";
        return failed("not-found", `${repository}@${digest} has no ${format} SBOM: ${remedy}`);
      });
    },
  }),
];

/** Only the first referrers of a type are considered. */
const candidatesMax = 100;

/** Prefers the SBOM that was generated here. A copied image has its accessories but no record. */
async function findAccessory(
  reader: Reader,
  image: ManifestOf,
  format: SbomFormat,
): Promise<Digest | null> {
  const record = await sbomRecords.get(reader, image);
  if (record?.type === "image" && record.documents !== null) return record.documents[format];
  const { referrers } = await listReferrers(
    reader,
    { repository: image.repository, subject: image.digest },
    { artifactType: sbomTypes[format].artifactType, after: null, limit: candidatesMax },
  );
  return referrers[0]?.digest ?? null;
}
