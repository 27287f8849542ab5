// Derives what the pages show from an artifact. Its config and history come from the client,
// so a field may have any type.

import {
  type ApiArtifact,
  type ApiArtifactReference,
  type ApiLayer,
  modelType,
} from "@sampan/registry/schema";

/** Returns a string, a number or a list of them as text, and "" for anything else. */
export function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.map(textOf).join(" ").trim();
  return typeof value === "string" || typeof value === "number" ? String(value) : "";
}

export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  return isObject ? (value as Record<string, unknown>) : {};
}

export function shortDigest(digest: string): string {
  return digest.slice(0, digest.indexOf(":") + 13);
}

export function isImage({ type }: ApiArtifact): boolean {
  return type === "IMAGE";
}

/** Only a model's bytes tell whether it can be scanned, so a model counts once it has a scan or an SBOM. */
export function isScannable(artifact: ApiArtifact): boolean {
  return isImage(artifact) || (artifact.scan_overview ?? artifact.sbom_overview) !== undefined;
}

export function isModel({ type }: ApiArtifact): boolean {
  return type === modelType;
}

export function isIndex({ manifest_media_type: type }: ApiArtifact): boolean {
  return type.includes("image.index") || type.includes("manifest.list");
}

/** Returns "" for the `unknown/unknown` under which BuildKit lists attestations. */
export function platformName(platform: ApiArtifactReference["platform"]): string {
  const parts = [platform?.os, platform?.architecture, platform?.variant];
  return parts.filter((part) => part && part !== "unknown").join("/");
}

export function platformsOf(artifact: ApiArtifact): string[] {
  // Ollama writes linux/amd64 into the config of every model.
  const config = isModel(artifact) ? {} : fieldsOf(artifact.extra_attrs);
  const own = { os: textOf(config["os"]), architecture: textOf(config["architecture"]) };
  const platforms = artifact.references?.map(({ platform }) => platform) ?? [own];
  return [...new Set(platforms.map(platformName))].filter((name) => name !== "");
}

export interface BuildStep {
  /** From 1. */
  readonly position: number;
  readonly command: string;
  readonly created: string;
  /** Absent for a step that changed only the config. */
  readonly layer?: ApiLayer | undefined;
}

/**
 * Pairs the history with the layers (OCI image-spec, "Image Configuration"). If their numbers differ,
 * as in a squashed image, the pairs are unknown and the layers follow the history.
 */
export function buildSteps(history: readonly unknown[], layers: readonly ApiLayer[]): BuildStep[] {
  const entries = history.map(fieldsOf);
  const addsLayer = (entry: (typeof entries)[number]) => entry["empty_layer"] !== true;
  const isPaired = entries.filter(addsLayer).length === layers.length;
  let paired = 0;
  const steps = entries.map((entry) => ({
    command: instructionOf(textOf(entry["created_by"]) || textOf(entry["comment"])),
    created: textOf(entry["created"]),
    layer: isPaired && addsLayer(entry) ? layers[paired++] : undefined,
  }));
  const rest = layers.slice(paired).map((layer) => ({ command: "", created: "", layer }));
  return [...steps, ...rest].map((step, index) => ({ ...step, position: index + 1 }));
}

/** Restores the Dockerfile instruction from what the builder recorded. */
function instructionOf(createdBy: string): string {
  return createdBy
    .replace(/^\/bin\/sh -c #\(nop\)\s*/, "")
    .replace(/^(?:RUN )?\/bin\/sh -c /, "RUN ")
    .replace(/ # buildkit$/, "");
}

/** Splits a list of tags at commas and white space. */
export function parseTags(text: string): { tags: string[]; invalid: string | undefined } {
  const tags = [...new Set(text.split(/[\s,，]+/).filter((tag) => tag !== ""))];
  return { tags, invalid: tags.find((tag) => !/^\w[\w.-]{0,127}$/.test(tag)) };
}

/** The grammar of the OCI distribution-spec, "Pulling manifests". */
export function isRepositoryName(name: string): boolean {
  return name.split("/").every((part) => /^[a-z0-9]+(?:(?:\.|__?|-+)[a-z0-9]+)*$/.test(part));
}
