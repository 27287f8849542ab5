// The field `model` of an artifact: what the config says, in one form for all formats.

import { isObject } from "@sampan/env/parse";
import type { Descriptor, Manifest } from "@sampan/oci/model";
import { type ApiModel, type ModelFormat, modelFormatOf } from "../../../base/index.ts";
import type { JsonObject } from "../additions/config-json.api.ts";
import { textLayers } from "./model-layers.core.ts";

/** What the manifest shows of a model. */
export interface ModelOutline {
  readonly format: ModelFormat;
  readonly hasCard: boolean;
  readonly hasLicense: boolean;
  /** The layer with Ollama's run-time parameters. */
  readonly options: Pick<Descriptor, "digest" | "size"> | null;
}

/** These limits keep the field small enough for a list. The rest is left out. */
const textCharsMax = 500;
const entriesMax = 32;
const optionsBytesMax = 64 * 1024;

/** Returns null for an index, and for a manifest that is not a model. */
export function modelOutlineOf(manifest: Manifest): ModelOutline | null {
  const format = modelFormatOf(manifest);
  if (format === null || manifest.type === "index") return null;
  const { layers } = manifest;
  const options = layers.find(
    ({ mediaType, size }) =>
      mediaType === "application/vnd.ollama.image.params" && size <= optionsBytesMax,
  );
  return {
    format,
    hasCard: textLayers(layers, "readme.md").length > 0,
    hasLicense: textLayers(layers, "license").length > 0,
    options: options === undefined ? null : { digest: options.digest, size: options.size },
  };
}

type Stated = Partial<Record<keyof ApiModel, unknown>>;

const fieldsOf = (value: unknown): JsonObject => (isObject(value) ? value : {});

const statedBy: Readonly<Record<ModelFormat, (config: JsonObject) => Stated>> = {
  modelpack(json) {
    const { name, title, description, family, licenses } = fieldsOf(json["descriptor"]);
    const { architecture, paramSize, precision, quantization, format } = fieldsOf(json["config"]);
    const about = { name: name || title, description, family, licenses };
    const weights = { parameter_size: paramSize, precision, quantization, file_format: format };
    return { ...about, architecture, ...weights };
  },
  docker(json) {
    const config = fieldsOf(json["config"]);
    const gguf = fieldsOf(config["gguf"]);
    return {
      name: gguf["general.name"],
      architecture: config["architecture"],
      parameter_size: config["parameters"],
      quantization: config["quantization"],
      file_format: config["format"],
      context_size: config["context_size"],
      licenses: [gguf["general.license"]],
    };
  },
  // Its `architecture` is a CPU's, and means nothing.
  ollama: (json) => ({
    family: json["model_family"],
    parameter_size: json["model_type"],
    quantization: json["file_type"],
    file_format: json["model_format"],
    context_size: json["context_length"],
  }),
};

/** `config` and `options` are any JSON that a client pushed, or null if they are unreadable. */
export function apiModel(
  { format, hasCard, hasLicense }: ModelOutline,
  config: JsonObject | null,
  options: JsonObject | null,
): ApiModel {
  const { licenses: listed, context_size: stated, ...texts } = statedBy[format](config ?? {});
  const licenses = (Array.isArray(listed) ? listed : []).filter(isText).slice(0, entriesMax);
  const tokens = options?.["num_ctx"] ?? stated;
  const settings = Object.entries(options ?? {})
    .slice(0, entriesMax)
    .map(([name, value]) => [clip(name), clip(isText(value) ? value : JSON.stringify(value))]);
  return {
    format,
    has_card: hasCard,
    has_license: hasLicense,
    ...Object.fromEntries(
      Object.entries(texts).flatMap(([name, text]) => (isText(text) ? [[name, clip(text)]] : [])),
    ),
    ...(Number.isSafeInteger(tokens) && Number(tokens) > 0 ? { context_size: Number(tokens) } : {}),
    ...(licenses.length === 0 ? {} : { licenses: licenses.map(clip) }),
    ...(settings.length === 0 ? {} : { options: Object.fromEntries(settings) }),
  };
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

function clip(text: string): string {
  return text.length <= textCharsMax ? text : `${text.slice(0, textCharsMax - 1)}…`;
}
