// Reads image layers as streams, and converts layers and their manifests to eStargz.

export { ByteReader } from "./byte-reader.ts";
export { ChunkSource, type LayerSource } from "./chunk-source.ts";
export type { ImageLayer, LayerConversion } from "./conversion.ts";
export { layerKey } from "./conversion.ts";
export { convertLayer, defaultGzipLevel } from "./convert-layer.ts";
export type { Content, KeptLayer, Replacement } from "./convert-manifests.ts";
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
export { paddingBytes, readTarEntry, type TarEntry } from "./tar-headers.ts";
export { openTemporaryFile } from "./temporary-file.ts";
export { decompressZstd } from "./zstd.ts";
