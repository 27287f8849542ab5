// Reads the platform of an image from its config.

import type { Reader } from "@sampan/kv/txn";
import {
  type ArtifactContent,
  findListedManifest,
  type ManifestOf,
} from "../../../content/index.ts";
import type { ImagePlatform } from "../scan-services.ts";

/** The platform of an image with a larger config is unknown. */
const configBytesMax = 4 * 1024 * 1024;

export async function readPlatform(
  reader: Reader,
  content: ArtifactContent,
  { repository, digest }: ManifestOf,
): Promise<ImagePlatform> {
  const listed = await findListedManifest(reader, repository, { type: "digest", digest });
  const manifest = listed && (await content.manifest(reader, listed, (parsed) => parsed));
  if (manifest?.type !== "image" || manifest.config.size > configBytesMax) return {};
  const bytes = await content.blob(reader, manifest.config);
  try {
    const { os, architecture, variant } = JSON.parse(Buffer.from(bytes ?? []).toString());
    const fields = Object.entries({ os, architecture, variant });
    return Object.fromEntries(fields.filter(([, value]) => typeof value === "string"));
  } catch {
    return {};
  }
}
