// Indexes layers and merges their indexes. Importing this loads no parser: only the worker does.

export type { LayerSource } from "@sampan/oci/layers";
export {
  createLayerIndexer,
  type LayerIndexer,
  type LayerIndexerOptions,
} from "./indexer.ts";
export { indexVersion, type LayerIndex } from "./layer-index.ts";
export type { LayerLimits } from "./limits.ts";
export { type IndexedLayer, mergeLayers } from "./merge.ts";
