// Public API of the piece stores.

export { BlobFile, type BlobFileDeps } from "./blob-file.ts";
export { DigestCheck } from "./digest-check.ts";
export type { DiskReserve } from "./disk-room.ts";
export { evictStoredBlobs, type FilePiecesOptions, openFilePieces } from "./files.ts";
export { readInventory } from "./inventory.ts";
export { createMemoryPieces, type MemoryPieces } from "./memory.ts";
export type { PieceStoreOptions } from "./piece-cache.ts";
export type {
  CachedBlob,
  CacheUsage,
  DataFile,
  HeldBlob,
  PieceStore,
} from "./piece-store.ts";
export type { LoadCodec } from "./whole-blobs.ts";
