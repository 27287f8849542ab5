// Reads image layers as streams, and converts layers and their manifests to eStargz.

export { ByteReader } from "./byte-reader.ts";
export { ChunkSource, type LayerSource, type LayerStream } from "./chunk-source.ts";
export type {
  ConversionLimits,
  ConvertedLayer,
  ImageLayer,
  LayerConversion,
} from "./conversion.ts";
export { defaultConversionLimits, layerKey } from "./conversion.ts";
export {
  type ConvertOptions,
  convertLayer,
  defaultGzipLevel,
  type LayerStreams,
} from "./convert-layer.ts";
export type { Content, KeptLayer, Replacement, RewrittenImage } from "./convert-manifests.ts";
export {
  configBytesMax,
  hasLazyAnnotations,
  isConvertible,
  planImage,
  rewriteImage,
  rewriteIndex,
} from "./convert-manifests.ts";
export { decompress, type ExpansionLimits } from "./decompress.ts";
export { guardTarStream } from "./extended-headers.ts";
export { LayerError } from "./layer-error.ts";
export { startWorker } from "./start-worker.ts";
export { openTemporaryFile } from "./temporary-file.ts";
export { decompressZstd } from "./zstd.ts";
