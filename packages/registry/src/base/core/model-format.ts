// Recognises AI models. ModelPack and Docker's format show in the artifact type. Ollama's has the config
// type of a Docker image, so only the types of its layers show it.

import { type Manifest, mediaTypes, referrerArtifactType } from "@sampan/oci/model";

export type ModelFormat = "modelpack" | "docker" | "ollama";

/** ModelPack was called CNAI before it moved to the CNCF. */
const modelPackType = /^application\/vnd\.(?:cncf|cnai)\.model\.(?:manifest|config)\.v1\+json$/;
const dockerModelPrefix = "application/vnd.docker.ai.model.";
const ollamaLayerPrefix = "application/vnd.ollama.image.";
const modelPart = /^application\/vnd\.(?:(?:cncf|cnai)\.model|docker\.ai|ollama\.image)\./i;

/** Returns true for the media type of a model's config or layer. */
export function isModelPart(mediaType: string): boolean {
  return modelPart.test(mediaType);
}

/** Cannot recognise Ollama's format. */
export function formatOfType(artifactType: string | null): ModelFormat | null {
  if (modelPackType.test(artifactType ?? "")) return "modelpack";
  return artifactType?.startsWith(dockerModelPrefix) === true ? "docker" : null;
}

/** Returns null if the manifest is not a model. One layer of another kind makes Ollama's an image. */
export function modelFormatOf(manifest: Manifest): ModelFormat | null {
  const artifactType = referrerArtifactType(manifest);
  if (artifactType !== mediaTypes.dockerConfig) return formatOfType(artifactType);
  const layers = manifest.type === "image" ? manifest.layers : [];
  const isOllama = layers.every(({ mediaType }) => mediaType.startsWith(ollamaLayerPrefix));
  return isOllama && layers.length > 0 ? "ollama" : null;
}
