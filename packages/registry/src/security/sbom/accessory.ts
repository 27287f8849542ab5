// The bytes of an SBOM accessory. They depend only on the arguments, so a repair can make them again.

import { computeDigest, digestHex, mediaTypes, type RepositoryName } from "@sampan/oci/model";
import { type Inventory, ScanError } from "@sampan/scanner/model";
import { type ManifestStat, sbomBytesMax, sbomTypes } from "../../content/index.ts";

export interface SbomFacts {
  readonly repository: RepositoryName;
  readonly subject: ManifestStat;
  readonly format: keyof typeof sbomTypes;
  readonly createdMs: number;
  readonly toolVersion: string;
}

export type Accessory = Readonly<Record<"config" | "layer" | "manifest", Uint8Array>>;

/** The `created-by` annotation, which tells generated accessories from those that users pushed. */
export const sbomCreator = "Sampan";

export async function buildAccessory(facts: SbomFacts, inventory: Inventory): Promise<Accessory> {
  const { repository, subject, format, createdMs, toolVersion } = facts;
  const { artifactType, mediaType, description } = sbomTypes[format];
  const { writeSpdx, writeCycloneDx } = await import("@sampan/scanner/sbom");
  const about = { repository, digest: subject.digest, uuid: uuidOf(facts), createdMs, toolVersion };
  const layer = Buffer.from((format === "spdx" ? writeSpdx : writeCycloneDx)(about, inventory));
  if (layer.length > sbomBytesMax) {
    throw new ScanError(`cannot store the ${description}: it exceeds ${sbomBytesMax} bytes`);
  }
  // Harbor recognises its SBOMs by the media type of the config.
  const configType = format === "spdx" ? artifactType : "application/vnd.oci.empty.v1+json";
  const config = Buffer.from("{}");
  const created = new Date(createdMs).toISOString();
  const manifest = {
    schemaVersion: 2,
    mediaType: mediaTypes.ociManifest,
    artifactType,
    config: { mediaType: configType, digest: computeDigest(config), size: config.length },
    layers: [
      {
        mediaType,
        digest: computeDigest(layer),
        size: layer.length,
        annotations: { "org.opencontainers.image.title": `sbom.${format}.json` },
      },
    ],
    subject: { mediaType: subject.mediaType, digest: subject.digest, size: subject.bytes },
    annotations: {
      created,
      "created-by": sbomCreator,
      "org.opencontainers.image.created": created,
      "org.opencontainers.artifact.description": description,
    },
  };
  return { config, layer, manifest: Buffer.from(JSON.stringify(manifest)) };
}

/** The UUID has the form of version 4, which every reader of SBOMs accepts. */
function uuidOf({ repository, subject, format, createdMs }: SbomFacts): string {
  const name = `${repository}@${subject.digest} ${format} ${Math.trunc(createdMs)}`;
  const hex = digestHex(computeDigest(Buffer.from(name)));
  return hex.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, "$1-$2-4$3-8$4-$5");
}
