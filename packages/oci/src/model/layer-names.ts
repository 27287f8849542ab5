// The file names of an artifact's layers, in the conventions of ORAS, ModelPack, Docker's models and Ollama.

import type { Descriptor } from "./descriptor.ts";

const pathAnnotations = [
  "org.cncf.model.filepath",
  "org.cnai.model.filepath",
  "org.opencontainers.image.title",
];

/** The formats whose layers may have no path. */
const unnamedType = /^application\/vnd\.(?:docker\.ai|ollama\.image)\./;

/** Names for layers without a path, by the end of their media type. Any other end is the name. */
const defaultNames: ReadonlyMap<string, string> = new Map([
  ["model", "model.gguf"],
  ["gguf.v3", "model.gguf"],
  ["safetensors", "model.safetensors"],
  ["license", "LICENSE"],
]);

/** Returns "" for a layer that names no file. The path is not checked. */
export function layerPath({ annotations }: Descriptor): string {
  return pathAnnotations.map((name) => annotations[name] ?? "").find((path) => path !== "") ?? "";
}

/**
 * Returns each layer's path, or else a name from its media type if `mayName` allows that, or else "".
 * By default, only the layers of Docker's and Ollama's models get such a name.
 */
export function layerNames(
  layers: readonly Descriptor[],
  mayName: (layer: Descriptor) => boolean = ({ mediaType }) => unnamedType.test(mediaType),
): string[] {
  const counts = new Map<string, number>();
  const nameOf = ({ mediaType }: Descriptor): string => {
    const end = mediaType.replace(/^[^/]*\/(?:vnd\.(?:docker\.ai|ollama\.image)\.)?/, "");
    const name = defaultNames.get(end) ?? end;
    const count = (counts.get(name) ?? 0) + 1;
    counts.set(name, count);
    return count === 1 ? name : `${name} (${count})`;
  };
  return layers.map((layer) => layerPath(layer) || (mayName(layer) ? nameOf(layer) : ""));
}

/** Returns true if a model's layer is a tar archive, which may be compressed. */
export function isModelArchive({ mediaType }: Descriptor): boolean {
  return /^application\/vnd\.(?:(?:cncf|cnai)\.model|docker\.ai)\..*\.tar(?:\+\w+)?$/.test(
    mediaType,
  );
}
