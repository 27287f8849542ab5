// The package's entry point. README.md describes the method.

export * from "./choice.core.ts";
export { createMemoryCodec, type DeltaCodec, type DeltaResult, type Scratch } from "./codec.ts";
export { blobBytesMax, type Content, type FileContent } from "./content.ts";
export { LinkMeter } from "./link-meter.ts";
export type { ApplyRequest, DeltaFailure, MakeRequest } from "./tasks.ts";
export { createThreadedCodec, type ThreadedCodecOptions } from "./threaded-codec.ts";
