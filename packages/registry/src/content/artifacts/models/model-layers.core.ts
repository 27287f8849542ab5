// What the layers of a model hold, judged by their descriptors alone.

import { type Descriptor, layerNames, layerPath } from "@sampan/oci/model";
import type { ApiModelFile, ModelFormat } from "../../../base/index.ts";

export type ModelText = "readme.md" | "license";

/** The layers that may hold a text. No layer of weights has one of these types. */
const documentType =
  /^application\/vnd\.(?:(?:cncf|cnai)\.model\.doc\.v1\.|docker\.ai\.model\.file$)/;
const licenseType = /^application\/vnd\.(?:docker\.ai|ollama\.image)\.license$/;
const textPaths: Readonly<Record<ModelText, RegExp>> = {
  "readme.md": /^(?:\.\/)?readme(?:\.md|\.txt)?$/i,
  license: /^(?:\.\/)?licen[cs]e(?:\.md|\.txt)?$/i,
};
/** Matches `LICENSE-MODEL` and `MODEL_LICENSE`. */
const namedLicense = /^(?:\.\/)?(?:licen[cs]e[-_]\w+|[a-z]+[-_]licen[cs]e)(?:\.md|\.txt)?$/i;

/** Returns the layers that make up the text. A model may have several licences. */
export function textLayers(layers: readonly Descriptor[], text: ModelText): Descriptor[] {
  const licenses = layers.filter(({ mediaType }) => licenseType.test(mediaType));
  if (text === "license" && licenses.length > 0) return licenses;
  const documents = layers.filter(({ mediaType }) => documentType.test(mediaType));
  const file = documents.find((layer) => textPaths[text].test(layerPath(layer)));
  if (file !== undefined) return [file];
  return text === "license" ? documents.filter((layer) => namedLicense.test(layerPath(layer))) : [];
}

/** The last name of a deeper path includes the rest of it. */
const depthMax = 32;
/** A manifest can name half a million. Further ones become part of their files' names. */
const directoriesMax = 10_000;

interface Directory {
  readonly directories: Map<string, Directory>;
  readonly files: Map<string, number>;
}

const emptyDirectory = (): Directory => ({ directories: new Map(), files: new Map() });

/** As in Harbor, a ModelPack layer without a path is left out, and the first of equal paths counts. */
export function fileTree(format: ModelFormat, layers: readonly Descriptor[]): ApiModelFile[] {
  const root = emptyDirectory();
  const tree = { root, directories: 0 };
  const names = layerNames(layers, () => format !== "modelpack");
  for (const [index, layer] of layers.entries()) addPath(tree, names[index] ?? "", layer.size);
  return entriesOf(root);
}

function addPath(
  tree: { readonly root: Directory; directories: number },
  path: string,
  size: number,
): void {
  const names = path.split("/").filter((name) => name !== "" && name !== ".");
  if (names.length > depthMax) names.push(names.splice(depthMax - 1).join("/"));
  let file = path.endsWith("/") ? undefined : names.pop();
  let directory = tree.root;
  for (const [depth, name] of names.entries()) {
    if (!directory.directories.has(name) && ++tree.directories > directoriesMax) {
      file &&= [...names.slice(depth), file].join("/");
      break;
    }
    const next = directory.directories.getOrInsertComputed(name, () => emptyDirectory());
    directory = next;
  }
  if (file !== undefined && !directory.files.has(file)) directory.files.set(file, size);
}

function entriesOf({ directories, files }: Directory): ApiModelFile[] {
  const sorted = <Value>(map: Map<string, Value>) => [...map].sort(([a], [b]) => (a < b ? -1 : 1));
  return [
    ...sorted(directories).map(([name, directory]): ApiModelFile => {
      const children = entriesOf(directory);
      return { name, type: "directory", ...(children.length === 0 ? {} : { children }) };
    }),
    ...sorted(files).map(
      ([name, size]): ApiModelFile => ({ name, type: "file", ...(size === 0 ? {} : { size }) }),
    ),
  ];
}
