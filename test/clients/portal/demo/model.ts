// Builds the demo's model in the ModelPack format. Its weights are filler, and its scores are made up.

import { mediaTypes } from "@sampan/oci/model";
import { content, descriptorOf, type TestImage } from "@sampan/oci/testing";
import { filler, jsonContent } from "./images.ts";

const card = `---
license: apache-2.0
pipeline_tag: text-generation
base_model: sample/base-1b
language: [en, zh]
tags:
  - sample
  - customer-support
---

# Shop assistant

Answers questions about the orders and products of the **sample shop**. It is sample data and cannot run.

## Usage

\`\`\`python
assistant = pipeline("text-generation", model="./assistant")
print(assistant("Where is my order?", max_new_tokens=64))
\`\`\`

## Sample scores

| Version | Orders | Returns | Shipping | Payments | Products | Accounts | Coupons | Average |
|---|--:|--:|--:|--:|--:|--:|--:|--:|
| assistant-1.0 | 91.0 | 88.0 | 90.0 | 86.0 | 83.0 | 92.0 | 79.0 | **87.0** |
| assistant-0.9 | 87.0 | 81.0 | 88.0 | 80.0 | 79.0 | 90.0 | 69.0 | 82.0 |
`;

const adapter = "adapters/returns_and_refunds_rank16_checkpoint_12000/adapter_model.safetensors";

const typeOf = (name: string): string => `application/vnd.cncf.model.${name}`;

export function buildDemoModel(): TestImage {
  const files = [
    ["README.md", "doc", Buffer.from(card)],
    [
      "LICENSE",
      "doc",
      Buffer.from("This sample is licensed under the Apache License, Version 2.0.\n"),
    ],
    ["model.safetensors", "weight", filler("weights", 240_000)],
    [adapter, "weight", filler("adapter", 30_000)],
  ] as const;
  const layers = files.map(([path, kind, bytes]) => {
    const layer = content(typeOf(`${kind}.v1.raw`), bytes);
    return { ...layer, diffId: layer.digest, path };
  });
  const config = jsonContent(typeOf("config.v1+json"), {
    descriptor: { name: "assistant", family: "sample", licenses: ["Apache-2.0"] },
    config: {
      architecture: "transformer",
      format: "safetensors",
      paramSize: "1B",
      precision: "bf16",
    },
    modelfs: { type: "layers", diffIds: layers.map((layer) => layer.diffId) },
  });
  const manifest = jsonContent(mediaTypes.ociManifest, {
    schemaVersion: 2,
    mediaType: mediaTypes.ociManifest,
    artifactType: typeOf("manifest.v1+json"),
    config: descriptorOf(config),
    layers: layers.map((layer) => ({
      ...descriptorOf(layer),
      annotations: { "org.cncf.model.filepath": layer.path },
    })),
  });
  return { config, layers, manifest, platform: { architecture: "", os: "" } };
}
