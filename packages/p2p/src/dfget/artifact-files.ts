// Decides which files an artifact has, from its manifest. The publisher chooses the names, so each is
// checked. Pure.

import { IoError } from "@sampan/env";
import { type Descriptor, isModelArchive, layerNames } from "@sampan/oci/model";
import { isSafePath, unsafeName } from "../files/safe-paths.ts";

export interface ArtifactFile {
  /** A relative path with `/` separators that stays inside the output. It only describes an archive. */
  readonly path: string;
  readonly layer: Descriptor;
  /** True if the layer's entries are the files. */
  readonly isArchive: boolean;
}

/** ORAS sets this on a directory that it has packed. Its plain files also have the media type of a tar. */
const unpackAnnotation = "io.deis.oras.content.unpack";
const depthMax = 64;
/** The names under which unfinished downloads are kept. */
const stagingName = /^\.(dfget-.*|.*\.dfget)$/is;

/** Returns the files in the order of the layers, and the number of layers that name none. */
export function filesOfLayers(
  layers: readonly Descriptor[],
  include: (path: string) => boolean = () => true,
): { readonly files: readonly ArtifactFile[]; readonly unnamed: number } {
  const files = new Map<string, ArtifactFile>();
  const names = layerNames(layers);
  for (const [index, layer] of layers.entries()) {
    const name = names[index] ?? "";
    if (name === "") continue;
    const isPacked = layer.annotations[unpackAnnotation] === "true";
    const isArchive = isPacked || isModelArchive(layer);
    // ModelPack names the one file that it packs. The content of any other archive is unknown.
    const isNamed =
      !isArchive || /^application\/vnd\.\w+\.model\.(weight|doc)\./.test(layer.mediaType);
    if (isNamed && !include(withoutDots(name))) continue;
    const path = isArchive ? name : checkedPath(name);
    const key = isArchive ? `/${layer.digest}` : path;
    if ((files.get(key)?.layer.digest ?? layer.digest) !== layer.digest) {
      throw new IoError("name-clash", `the artifact has two files named ${JSON.stringify(path)}`);
    }
    files.set(key, { path, layer, isArchive });
  }
  return { files: [...files.values()], unnamed: names.filter((name) => name === "").length };
}

/** Returns the path of a layer or of an archive's entry below the output. Throws IoError `unsafe-name`. */
export function checkedPath(name: string): string {
  const path = withoutDots(name);
  const parts = path.split("/");
  const isReserved = parts.some((part) => stagingName.test(part));
  if (isSafePath(path) && !isReserved && parts.length <= depthMax) return path;
  throw new IoError("unsafe-name", unsafeName(name));
}

function withoutDots(name: string): string {
  return name
    .split("/")
    .filter((part) => part !== ".")
    .join("/");
}
