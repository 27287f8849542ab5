// The types of SBOM records and accessories. Records are stored as JSON, so their property names
// are stored names.

import type { Digest } from "@sampan/oci/model";
import type { ScanStatus } from "./scan-types.core.ts";

/** The size limit of a document, both when it is generated and when the API returns it. */
export const sbomBytesMax = 32 * 1024 * 1024;

export const sbomTypes = {
  spdx: {
    artifactType: "application/vnd.goharbor.harbor.sbom.v1",
    mediaType: "application/spdx+json",
    description: "SPDX JSON SBOM",
  },
  cyclonedx: {
    artifactType: "application/vnd.cyclonedx+json",
    mediaType: "application/vnd.cyclonedx+json",
    description: "CycloneDX JSON SBOM",
  },
} as const;

/** The digests of an image's accessories, and the version of Sampan that wrote them. */
export interface Documents {
  readonly spdx: Digest;
  readonly cyclonedx: Digest;
  readonly version: string;
}

/** The state of the latest generation for an image, or for all images of an index. */
export interface Generation {
  readonly reportId: string;
  readonly status: ScanStatus;
  /** The error message if the status is `Error`, and otherwise empty. */
  readonly message: string;
  readonly startMs: number;
  readonly endMs: number | null;
  /** The result of the last successful generation. Always null for an index. */
  readonly documents: Documents | null;
}

export interface ImageRecord extends Generation {
  readonly type: "image";
  readonly task: number;
  /** Who requested it; absent if the registry did. */
  readonly operator?: string | undefined;
}

/** The state of an index is derived from the records of its images. */
export interface IndexRecord {
  readonly type: "index";
  readonly reportId: string;
  readonly children: readonly Digest[];
}

export type SbomRecord = ImageRecord | IndexRecord;
