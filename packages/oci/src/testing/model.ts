// Small AI models in the three formats that Sampan recognises. Their weights are not real.

import { gzipSync } from "node:zlib";
import { mediaTypes } from "../model/media-types.ts";
import { type Content, content, descriptorOf } from "./image.ts";
import { tarArchive } from "./tar.ts";

export type TestModelFormat = "modelpack" | "docker" | "ollama";
export const testModelFormats: readonly TestModelFormat[] = ["modelpack", "docker", "ollama"];

export interface TestModelOptions {
  /** Null leaves it out. Ollama's format has no card. */
  readonly card?: string | null;
  readonly license?: string | null;
  readonly weights?: Buffer;
  /** How ModelPack packs the card and the licence. The default is `raw`. */
  readonly packing?: "raw" | "tar" | "tar+gzip";
  /** Further fields of the manifest. */
  readonly fields?: object;
}

export interface TestModel {
  readonly manifest: Content;
  readonly config: Content;
  /** The weights come first. */
  readonly layers: readonly Content[];
}

export const sampleCard = "# Tiny\n\nA tiny model for tests.\n";
export const sampleLicense = "Use this model as you like.\n";

interface Layer extends Content {
  readonly path?: string;
}

interface Parts {
  readonly mediaType: string;
  readonly artifactType?: string;
  readonly config: Content;
  readonly layers: readonly Layer[];
}

type Files = Required<Omit<TestModelOptions, "fields">>;

export function buildModel(format: TestModelFormat, options: TestModelOptions = {}): TestModel {
  const { fields, ...given } = options;
  const { config, layers, ...types } = builders[format]({
    card: sampleCard,
    license: sampleLicense,
    weights: Buffer.from("GGUF".padEnd(1024, "w")),
    packing: "raw",
    ...given,
  });
  const manifest = json(types.mediaType, {
    schemaVersion: 2,
    ...types,
    config: descriptorOf(config),
    layers: layers.map(({ path, ...layer }) => ({
      ...descriptorOf(layer),
      ...(path === undefined ? {} : { annotations: { "org.cncf.model.filepath": path } }),
    })),
    ...fields,
  });
  return { manifest, config, layers };
}

const builders: Readonly<Record<TestModelFormat, (files: Files) => Parts>> = {
  modelpack({ card, license, weights, packing }) {
    const type = (name: string) => `application/vnd.cncf.model.${name}`;
    const doc = (path: string, text: string | null) =>
      optional(type(`doc.v1.${packing}`), text === null ? null : packed(packing, path, text), path);
    const layers = [
      ...optional(type("weight.v1.raw"), weights, "weights/model.safetensors"),
      ...doc("README.md", card),
      ...doc("LICENSE", license),
    ];
    const config = json(type("config.v1+json"), {
      descriptor: { name: "tiny", family: "llama3", licenses: ["Apache-2.0"] },
      config: {
        architecture: "transformer",
        format: "safetensors",
        paramSize: "8b",
        precision: "bf16",
      },
      modelfs: { type: "layers", diffIds: layers.map(({ digest }) => digest) },
    });
    const artifactType = type("manifest.v1+json");
    return { mediaType: mediaTypes.ociManifest, artifactType, config, layers };
  },
  docker({ card, license, weights }) {
    const type = (name: string) => `application/vnd.docker.ai.${name}`;
    const layers = [
      ...optional(type("gguf.v3"), weights),
      ...optional(type("model.file"), card, "README.md"),
      ...optional(type("license"), license),
    ];
    const config = json(type("model.config.v0.1+json"), {
      config: {
        format: "gguf",
        quantization: "Q4_K_M",
        parameters: "8.03 B",
        architecture: "llama",
        context_size: 4096,
      },
      descriptor: { created: "2026-01-01T00:00:00Z" },
      rootfs: rootfsOf(layers),
    });
    return { mediaType: mediaTypes.ociManifest, config, layers };
  },
  ollama({ license, weights }) {
    const type = (name: string) => `application/vnd.ollama.image.${name}`;
    const layers = [
      ...optional(type("model"), weights),
      ...optional(type("template"), "{{ .Prompt }}"),
      ...optional(type("license"), license),
      ...optional(type("params"), JSON.stringify({ stop: ["<|end|>"], temperature: 0.6 })),
    ];
    const config = json(mediaTypes.dockerConfig, {
      model_format: "gguf",
      model_family: "llama",
      model_type: "8.0B",
      file_type: "Q4_K_M",
      architecture: "amd64",
      os: "linux",
      rootfs: rootfsOf(layers),
    });
    return { mediaType: mediaTypes.dockerManifest, config, layers };
  },
};

function optional(mediaType: string, bytes: Buffer | string | null, path?: string): Layer[] {
  if (bytes === null) return [];
  return [{ ...content(mediaType, Buffer.from(bytes)), ...(path === undefined ? {} : { path }) }];
}

function packed(packing: Files["packing"], path: string, text: string): Buffer {
  const bytes = Buffer.from(text);
  if (packing === "raw") return bytes;
  const archive = Buffer.from(tarArchive([{ type: "file", path, bytes }]));
  return packing === "tar" ? archive : gzipSync(archive);
}

function json(mediaType: string, value: object): Content {
  return content(mediaType, Buffer.from(JSON.stringify(value)));
}

function rootfsOf(layers: readonly Layer[]): object {
  return { type: "layers", diff_ids: layers.map(({ digest }) => digest) };
}
