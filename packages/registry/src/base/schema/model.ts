// AI models: what their configs say in one form for all formats, and Harbor's list of their files.

import type { XStatic } from "typebox/schema";

/** Harbor's artifact type of a model. */
export const modelType = "CNAI";

/** The size limit of a card or a licence, which is Harbor's. A larger one gets status 413. */
export const modelTextBytesMax = 4 * 1024 * 1024;

/** Every text comes from the client that pushed the model. A field that the model lacks is absent. */
export const modelSchema = {
  type: "object",
  required: ["format", "has_card", "has_license"],
  properties: {
    /** The packaging: `modelpack`, `docker` or `ollama`. */
    format: { type: "string" },
    /** False if the addition `readme.md` would return 404. */
    has_card: { type: "boolean" },
    /** False if the addition `license` would return 404. */
    has_license: { type: "boolean" },
    name: { type: "string" },
    description: { type: "string" },
    family: { type: "string" },
    architecture: { type: "string" },
    /** The number of weights as the model states it, such as `8B`. */
    parameter_size: { type: "string" },
    precision: { type: "string" },
    quantization: { type: "string" },
    /** The format of the weights, such as `gguf` or `safetensors`. */
    file_format: { type: "string" },
    /** In tokens. */
    context_size: { type: "integer" },
    /** SPDX expressions. */
    licenses: { type: "array", items: { type: "string" } },
    /** Ollama's run-time parameters, such as `temperature`. A list is JSON text. */
    options: { type: "object", additionalProperties: { type: "string" } },
  },
} as const;
export type ApiModel = XStatic<typeof modelSchema>;

/** An entry of the addition `files`. Directories come first, then names in order. */
export interface ApiModelFile {
  readonly name: string;
  readonly type: "file" | "directory";
  /** The size of the file's layer. Absent for a directory and for 0. */
  readonly size?: number;
  readonly children?: readonly ApiModelFile[];
}

/** Returns the files of the tree with their paths, in the tree's order. */
export function modelFilePaths(
  files: readonly ApiModelFile[],
  parent = "",
): { readonly path: string; readonly size: number | undefined }[] {
  return files.flatMap(({ name, type, size = 0, children = [] }) => {
    if (type === "file") return [{ path: parent + name, size }];
    const path = `${parent}${name}/`;
    return children.length === 0 ? [{ path, size: undefined }] : modelFilePaths(children, path);
  });
}
