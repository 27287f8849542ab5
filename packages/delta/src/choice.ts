// The entry point for code that decides about deltas, and must not load the codec.

export * from "./choice.core.ts";
export { LinkMeter } from "./link-meter.ts";
export { resemblance, sampleBytes } from "./resemblance.ts";
