// Harbor's additions of a model: its card, its licence and the tree of its files. A layer's type and
// size are checked before it is read, so no request reads weights.

import { buffer } from "node:stream/consumers";
import { err, errorMessage, ok, type Result } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { decodeText } from "@sampan/env/parse";
import type { Reader } from "@sampan/kv/txn";
import { type Descriptor, isModelArchive, layerPath } from "@sampan/oci/model";
import { type ApiReply, failed, reply } from "../../../access/index.ts";
import { type ModelFormat, modelTextBytesMax } from "../../../base/index.ts";
import type { ListedManifest } from "../../manifests/manifests.ts";
import { findInTar } from "../additions/tar.ts";
import type { ArtifactContent } from "../artifact-content.store.ts";
import { fileTree, type ModelText, textLayers } from "./model-layers.core.ts";

export interface ModelReader {
  /** `name` is `readme.md`, `license` or `files`. */
  addition(
    reader: Reader,
    model: ListedManifest & { readonly format: ModelFormat },
    name: string,
  ): Promise<ApiReply<Buffer>>;
}

/** Leaves room for a tar archive's headers and padding. */
const archiveBytesMax = modelTextBytesMax + 64 * 1024;
const licensesMax = 32;
/** The window is that of the zstd command up to level 19. */
const zstdLimits = { zstdWindowBytesMax: 8 * 1024 * 1024 };

const texts: Readonly<
  Record<ModelText, { readonly noun: string; readonly file: string; readonly type: string }>
> = {
  "readme.md": { noun: "card", file: "README.md", type: "text/markdown" },
  license: { noun: "licence", file: "LICENSE", type: "text/plain" },
};

interface Problem {
  readonly failure: "not-found" | "too-large" | "bad-request";
  readonly cause: string;
}

const tooLarge: Problem = {
  failure: "too-large",
  cause: `it is larger than ${modelTextBytesMax / 1024 / 1024} MiB; pull the model to read it`,
};

export function createModelReader(content: ArtifactContent): ModelReader {
  // Only one layer is unpacked at a time, to bound memory.
  const unpacking = new Semaphore(1);

  async function readText(
    reader: Reader,
    layers: readonly Descriptor[],
  ): Promise<Result<Buffer, Problem>> {
    if (layers.length > licensesMax) {
      return err({ ...tooLarge, cause: `it has more than ${licensesMax} layers` });
    }
    const bytesMax = layers.some(isModelArchive) ? archiveBytesMax : modelTextBytesMax;
    if (layers.reduce((sum, { size }) => sum + size, 0) > bytesMax) return err(tooLarge);
    const parts: Uint8Array[] = [];
    for (const layer of layers) {
      const bytes = await content.blob(reader, layer);
      if (bytes === null) {
        return err({ failure: "not-found", cause: `layer ${layer.digest} is missing or damaged` });
      }
      const text = isModelArchive(layer)
        ? await unpacking.run(1, () => unpack(layer, bytes))
        : ok(bytes);
      if (!text.ok) return text;
      if (parts.length > 0) parts.push(Buffer.from("\n\n"));
      parts.push(asUtf8(text.value));
      if (parts.reduce((sum, { length }) => sum + length, 0) > modelTextBytesMax)
        return err(tooLarge);
    }
    return ok(Buffer.concat(parts));
  }

  return {
    async addition(reader, model, name) {
      const layers = await content.manifest(reader, model, (manifest) =>
        manifest.type === "image" ? manifest.layers : [],
      );
      if (layers === null) {
        return failed("not-found", `cannot read ${name}: the manifest is missing or damaged`);
      }
      if (name !== "readme.md" && name !== "license") {
        return reply(200, Buffer.from(JSON.stringify(fileTree(model.format, layers))));
      }
      const { noun, file, type } = texts[name];
      const found = textLayers(layers, name);
      if (found.length === 0) {
        return failed("not-found", `the model has no ${noun}: its top folder has no ${file}`);
      }
      const text = await readText(reader, found);
      if (!text.ok) {
        return failed(text.error.failure, `cannot read the model's ${noun}: ${text.error.cause}`);
      }
      const headers = { "Content-Type": `${type}; charset=utf-8` };
      return { status: 200, headers, body: text.value };
    },
  };
}

/** Windows PowerShell saves text as UTF-16, with a byte order mark. */
function asUtf8(bytes: Uint8Array): Uint8Array {
  const text = bytes[0] === 0xff || bytes[0] === 0xfe ? decodeText(bytes) : null;
  return text?.ok ? Buffer.from(text.value) : bytes;
}

/** Returns the file that the layer's path names. The first bytes decide the compression. */
async function unpack(layer: Descriptor, bytes: Uint8Array): Promise<Result<Uint8Array, Problem>> {
  const invalid = (cause: string) =>
    err({ failure: "bad-request", cause: `layer ${layer.digest} ${cause}` } as const);
  const { decompress } = await import("@sampan/oci/layers");
  let isTooLarge = false;
  async function* stored(): AsyncGenerator<Buffer> {
    yield Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }
  async function* expanded(): AsyncGenerator<Buffer> {
    // The limit is checked here, to tell it from damage.
    const limits = { expansionBytesMax: Number.POSITIVE_INFINITY, expansionRatioMax: 0 };
    let total = 0;
    for await (const chunk of decompress(stored(), { ...limits, ...zstdLimits })) {
      total += chunk.length;
      isTooLarge = total > archiveBytesMax;
      if (isTooLarge) return;
      yield chunk;
    }
  }
  const archive = await buffer(expanded()).catch(errorMessage);
  if (typeof archive === "string") return invalid(`cannot be decompressed: ${archive}`);
  if (isTooLarge) return err(tooLarge);
  const baseName = (path: string) => path.slice(path.lastIndexOf("/") + 1);
  const name = baseName(layerPath(layer));
  const file = await findInTar(
    archive,
    (path) => baseName(path).toLowerCase() === name.toLowerCase(),
  );
  if (file === "damaged") return invalid("is not a valid tar archive");
  if (file === null) return invalid(`does not contain ${name}`);
  if (!Buffer.isBuffer(file)) return invalid(`has over ${file.limit}`);
  return ok(file);
}
